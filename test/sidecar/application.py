"""An application that knows nothing of quorlite: application.py FILE NAME.

It writes until its standard input ends, and then prints its committed transactions as JSON.
"""
import json
import random
import select
import sqlite3
import sys
import time

path, name = sys.argv[1:]
# A sidecar applies the writes of an outage in one transaction. On a busy machine, the outage and
# that transaction both last longer, so the timeout is that of the test's other waits.
db = sqlite3.connect(path, timeout=120)
committed = []
while not select.select([sys.stdin], [], [], 0.005)[0]:
    id = f"{name}-{len(committed)}"
    key = random.randrange(200)
    start = time.time() * 1000
    with db:
        db.execute("INSERT INTO entry VALUES (?, 1), (?, -1)", (id + "+", id + "-"))
        db.execute("REPLACE INTO shared VALUES (?, ?)", (key, id))
    end = time.time() * 1000
    balance = db.execute("SELECT sum(amount) FROM entry").fetchone()[0] if key < 20 else 0
    committed.append({"id": id, "key": key, "start": start, "end": end, "balance": balance})
json.dump(committed, sys.stdout)
