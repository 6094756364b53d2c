"""Marks an order as seen in MongoDB before it ships it. After a crash between the two, it skips the order."""

import os

from pymongo import MongoClient

from orders import order_ids
from shop import REPAIRED

client: MongoClient[dict[str, int]] = MongoClient(os.environ["MONGO_URL"])
database = client.get_default_database()

for order_id in order_ids():
    order = {"_id": order_id}
    if database.seen.find_one(order) is not None:
        continue
    if REPAIRED:
        # Advice: mark a record as done only after its work, and make that work safe to repeat
        database.shipments.replace_one(order, order, upsert=True)
        database.seen.replace_one(order, order, upsert=True)
    else:
        database.seen.insert_one(order)
        database.shipments.insert_one(order)
