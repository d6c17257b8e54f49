"""run.py FOLDER OTHER COMMAND...: runs COMMAND in FOLDER, and prints its output and times as JSON.

OTHER is a folder on another volume. Unless it is empty, probes run meanwhile as processes of their
own, and the result has the longest wait of each."""
import json, multiprocessing, os, resource, sqlite3, subprocess, sys, time

folder, other, *command = sys.argv[1:]
INSERT = 'INSERT INTO t(k) VALUES(1)'
PROBES = {
    'file read': ('note', None),
    'select': ('big.db', 'SELECT k FROM t WHERE id = 1'),
    'other database': ('side.db', INSERT),
    'other volume': (f'{other}/side.db', INSERT),
} if other else {}
processes = multiprocessing.get_context('fork')


def probe(path, sql, longest):
    if sql:
        database = sqlite3.connect(path, isolation_level=None, timeout=3600)
        database.execute('PRAGMA synchronous=NORMAL')
        count = lambda: database.execute('SELECT count(*) FROM t').fetchone()[0]
    rows = count() if sql == INSERT else 0
    ready.wait(60)
    while not done.wait(0.05):
        began = time.monotonic()
        if sql:
            database.execute(sql).fetchall()
        else:
            assert open(path).read() == 'hello', f'WRONG text in {path}'
        longest.value = max(longest.value, time.monotonic() - began)
        rows += 1
    assert sql != INSERT or count() == rows, f'WRONG number of rows in {path}'


def cpu_of_children():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


os.chdir(folder)
ready = processes.Barrier(len(PROBES) + 1)
done = processes.Event()
longest = {name: processes.Value('d') for name in PROBES}
probes = [processes.Process(target=probe, args=(*PROBES[name], longest[name]), daemon=True) for name in PROBES]
for one in probes:
    one.start()
ready.wait(60)
cpu_before = cpu_of_children()
began = time.monotonic()
output = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
seconds = time.monotonic() - began
cpu = cpu_of_children() - cpu_before
done.set()
for one in probes:
    one.join()
    assert one.exitcode == 0, 'A probe has failed'
waits = {name: wait.value for name, wait in longest.items()}
print(json.dumps({'output': output, 'seconds': seconds, 'cpuSeconds': cpu, 'waits': waits}))
