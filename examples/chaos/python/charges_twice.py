"""Repeats a call that has got no response, though the service may have carried it out."""

import json
import os
import time
from urllib.request import Request, urlopen

from orders import order_ids
from shop import REPAIRED

for order_id in order_ids():
    headers = {"Idempotency-Key": f"charge-{order_id}"} if REPAIRED else {}
    charge = Request(f"{os.environ['PAYMENTS_URL']}/charges", json.dumps({"order": order_id}).encode(), headers)
    while True:
        try:
            urlopen(charge, timeout=5).close()
            break
        except OSError as error:
            print("the charge has failed:", error)
            time.sleep(0.5)
