"""Writes and reads back edge-case data, then writes continuously until it is stopped."""
import os
import sys

from kvorum import Store

store = Store(os.environ["KVORUM_URL"].split(","))
for key, value in {"python a/../b +é": bytes(range(256)), "python empty": b""}.items():
    store.put(key, value)
    if store.get(key) != value:
        sys.exit(f"{key!r} came back as {store.get(key)!r}")
if store.get("python absent") is not None:
    sys.exit("an absent key has a value")
print("ready", flush=True)
number = 0
while store.get("stop") is None:
    number += 1
    store.put("number", str(number).encode())
print("last", number)
