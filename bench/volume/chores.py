"""chores.py FOLDER OTHER SQL: runs SQL on big.db, and prints its time and each probe's longest wait.

The probes are processes of their own. OTHER is a folder on another volume."""
import json, multiprocessing, os, sqlite3, subprocess, sys, time

folder, other, chore = sys.argv[1:]
INSERT = 'INSERT INTO t(k) VALUES(1)'
PROBES = {
    'file read': ('note', None),
    'select': ('big.db', 'SELECT k FROM t WHERE id = 1'),
    'other database': ('side.db', INSERT),
    'other volume': (f'{other}/side.db', INSERT),
}
processes = multiprocessing.get_context('fork')


def probe(path, sql, longest):
    if sql:
        database = sqlite3.connect(path, isolation_level=None, timeout=3600)
        database.execute('PRAGMA synchronous=NORMAL')
    while not done.wait(0.05):
        began = time.monotonic()
        database.execute(sql).fetchall() if sql else open(path).read()
        longest.value = max(longest.value, time.monotonic() - began)


os.chdir(folder)
done = processes.Event()
longest = {name: processes.Value('d') for name in PROBES}
probes = [processes.Process(target=probe, args=(*PROBES[name], longest[name]), daemon=True) for name in PROBES]
for one in probes:
    one.start()
time.sleep(0.5)
began = time.monotonic()
subprocess.run(['sqlite3', '-cmd', '.timeout 5000', 'big.db', chore], check=True, stdout=subprocess.DEVNULL)
seconds = time.monotonic() - began
done.set()
for one in probes:
    one.join()
    assert one.exitcode == 0, 'A probe has failed'
print(json.dumps({'seconds': seconds, 'waits': {name: wait.value for name, wait in longest.items()}}))
