"""overtaking.py MODE: makes a large commit, and prints how much other work has overtaken it."""
import os, sqlite3, sys, threading

mode = sys.argv[1]


def connect(path):
    database = sqlite3.connect(path, isolation_level=None, timeout=100, check_same_thread=False)
    database.executescript(f'PRAGMA journal_mode = {mode}; CREATE TABLE IF NOT EXISTS t (k, v)')
    return database


big, side = connect(f'{mode}.db'), connect(f'side-{mode}.db')
big.executescript("""PRAGMA wal_autocheckpoint = 0; PRAGMA cache_size = -100000; BEGIN;
    WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 6000)
    INSERT INTO t SELECT 10, randomblob(4000) FROM n""")
grown = 'wal.db-wal' if mode == 'wal' else 'delete.db'
commit = threading.Thread(target=big.execute, args=['COMMIT'])
commit.start()
sizes = []
while commit.is_alive():
    size = os.stat(grown).st_size
    open('note').read()
    side.execute('INSERT INTO t VALUES (1, 1)')
    if commit.is_alive():
        sizes.append(size)
# Only the rounds count that began when SQLite had written all pages but the last.
print(sum(size > os.stat(grown).st_size - 8192 for size in sizes))
big.close()
