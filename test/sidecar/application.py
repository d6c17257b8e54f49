"""An application that knows nothing of quorlite: application.py FILE NAME [QUOTA].

It writes until its standard input ends, and then prints its committed transactions as JSON.
After QUOTA transactions without any input, it waits for input.
"""
import json
import os
import random
import select
import sqlite3
import sys
import time

path, name = sys.argv[1:3]
quota = int(sys.argv[3]) if len(sys.argv) > 3 else sys.maxsize
db = sqlite3.connect(path)
committed = []
left = quota
while True:
    if select.select([sys.stdin], [], [], 0.005 if left > 0 else None)[0]:
        if not os.read(sys.stdin.fileno(), 4096):
            break
        left = quota
    left -= 1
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
