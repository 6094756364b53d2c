"""Tries a failed statement again within the transaction that has failed."""

import time

import psycopg

from orders import order_ids
from shop import REPAIRED

database = psycopg.connect()
for order_id in order_ids():
    while True:
        try:
            database.execute("INSERT INTO stock_moves VALUES (%s) ON CONFLICT DO NOTHING", [order_id])
            database.commit()
            break
        except psycopg.Error:
            if database.closed:
                raise
            # Advice: roll the transaction back after each error
            if REPAIRED:
                database.rollback()
            time.sleep(0.5)
