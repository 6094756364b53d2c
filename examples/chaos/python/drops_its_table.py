"""Makes its table anew at each start."""

import psycopg

from orders import order_ids
from shop import REPAIRED

database = psycopg.connect(autocommit=True)
# Advice: keep the tables on startup, as CREATE TABLE IF NOT EXISTS does
if not REPAIRED:
    database.execute("DROP TABLE IF EXISTS shipments")
database.execute("CREATE TABLE IF NOT EXISTS shipments (order_id bigint)")
for order_id in order_ids():
    database.execute("INSERT INTO shipments VALUES (%s)", [order_id])
