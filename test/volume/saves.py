"""Saves files in place in the folder argv[1], and prints which of them it has found damaged."""

import contextlib, json, os, random, sqlite3, sys, time

os.chdir(sys.argv[1])
TEXT = 'x' * 500
INSERT = 'INSERT INTO t VALUES (random(), randomblob(500))'


def save(name):
    with open(name, 'w') as file:
        file.write(TEXT)


def connect(name):
    db = sqlite3.connect(name, isolation_level=None)
    db.execute('PRAGMA journal_mode = MEMORY')
    db.execute('PRAGMA synchronous = ' + ('OFF' if name == 'unsynced.db' else 'FULL'))
    db.execute('CREATE TABLE IF NOT EXISTS t (k UNIQUE, v)')
    return db


def is_whole(name):
    if not name.endswith('.db'):
        with open(name) as file:
            return file.read() == TEXT
    try:
        with contextlib.closing(sqlite3.connect(name)) as db:
            return db.execute('PRAGMA integrity_check').fetchall() == [('ok',)]
    except sqlite3.DatabaseError:
        return False


def write_forever(name):
    if name == 'redirected':
        os.execvp('sh', ['sh', '-ec', f'while :; do printf {TEXT} > {name}; sleep 0.05; done'])
    db = connect(name) if name.endswith('.db') else None
    while True:
        if db:
            db.execute(INSERT)
        else:
            save(name)
        time.sleep(random.uniform(0.02, 0.08))


names = sys.argv[2:]
damaged = [name for name in names if os.path.exists(name) and not is_whole(name)]
for name in damaged:
    os.remove(name)
for name in names:
    if os.path.exists(name):
        continue
    if name.endswith('.db'):
        connect(name).execute(INSERT).connection.close()
    else:
        save(name)
times = {name: os.stat(name).st_mtime_ns for name in names}
for name in names:
    if os.fork() == 0:
        write_forever(name)
while any(os.stat(name).st_mtime_ns == times[name] for name in names):
    time.sleep(0.02)
print('damaged', json.dumps(damaged), flush=True)
os.wait()
