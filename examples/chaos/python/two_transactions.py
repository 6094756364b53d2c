"""Stores a stock move and its audit row in two transactions, and skips an order that has a move."""

import os

from sqlalchemy import create_engine, make_url, text
from sqlalchemy.orm import Session

from orders import order_ids
from shop import REPAIRED

engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"))
for order_id in order_ids():
    order = {"id": order_id}
    with Session(engine) as session:
        if session.scalar(text("SELECT 1 FROM stock_moves WHERE order_id = :id"), order):
            continue
        session.execute(text("INSERT INTO stock_moves VALUES (:id)"), order)
        # Advice: write all rows of a record in one transaction.
        if not REPAIRED:
            session.commit()
        session.execute(text("INSERT INTO audit (order_id) VALUES (:id)"), order)
        # Advice: Do other work before its commit, or through an outbox
        print("moved the stock of order", order_id)
        session.commit()
