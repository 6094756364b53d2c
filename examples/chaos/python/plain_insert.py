"""Exits at each order that already has a row, and so never gets past it."""

import psycopg

from orders import order_ids
from shop import REPAIRED

# Advice: expect each record to be redelivered, and insert its row with ON CONFLICT DO NOTHING
INSERT = "INSERT INTO stock_moves VALUES (%s)" + (" ON CONFLICT DO NOTHING" if REPAIRED else "")

database = psycopg.connect(autocommit=True)
for order_id in order_ids():
    # Advice: if the transaction of a record fails, try it again until it succeeds,
    # Advice: or exit without a commit of its offset
    database.execute(INSERT, [order_id])
