"""Usage: durability.py NODE_URL VOLUME ACTION, in the folder of a volume with --durability fsync."""

import ctypes, http.client, json, mmap, os, sqlite3, sys, time, urllib.parse

url, volume, action = sys.argv[1:]
libc = ctypes.CDLL(None)
node = http.client.HTTPConnection(urllib.parse.urlparse(url).netloc)


def get(path):
    node.request('GET', path)
    return json.load(node.getresponse())


def mount():
    [status] = [one for one in get('/volumes')['volumes'] if one['volume'] == volume]
    return status['mount']


def waits(*kinds):
    waiting = mount()['waiting']
    return sum(waiting.get(kind, {'waits': 0})['waits'] for kind in kinds)


def database(name, journal, synchronous):
    db = sqlite3.connect(f'{name}.db', isolation_level=None)
    db.executescript(f'''PRAGMA journal_mode = {journal}; PRAGMA synchronous = {synchronous};
        CREATE TABLE IF NOT EXISTS t (v); INSERT INTO t VALUES (0)''')
    return db


def committer(*settings):
    db = database(*settings)
    return lambda: db.execute('INSERT INTO t VALUES (1)')


def opened(name, flags=0):
    file = os.open(name, os.O_CREAT | os.O_RDWR | flags)
    os.write(file, b'0' * 100)
    os.fsync(file)
    return file


def write_with(file, flag):
    """Calls pwritev2, which a Python that was built for an older C library lacks."""
    byte = ctypes.create_string_buffer(1)
    vector = (ctypes.c_size_t * 2)(ctypes.addressof(byte), 1)
    assert libc.pwritev2(file, vector, 1, ctypes.c_int64(1), flag) == 1


def ways_to_sync(early):
    file = opened('file')
    folder = os.open('.', os.O_RDONLY)
    yield 'syncfs', lambda: libc.syncfs(file)
    whole = ctypes.c_int64(0)
    yield 'sync_file_range', lambda: libc.sync_file_range(file, whole, whole, 7)
    yield 'fsync', lambda: os.fsync(file)
    yield 'fdatasync', lambda: os.fdatasync(file)
    yield 'directory', lambda: os.fsync(folder)
    for flag in ['O_SYNC', 'O_DSYNC']:
        synced = opened(flag, getattr(os, flag))
        yield flag, lambda: os.write(synced, b'1')
    direct = opened('direct', os.O_DIRECT | os.O_DSYNC)
    yield 'O_DIRECT with O_DSYNC', lambda: os.write(direct, b'1')
    for name, flag in [('RWF_SYNC', 4), ('RWF_DSYNC', 2)]:
        yield name, lambda: write_with(file, flag)
    for journal in ['WAL', 'DELETE', 'TRUNCATE', 'PERSIST', 'MEMORY']:
        yield journal, committer(journal.lower(), journal, 'FULL')
    yield 'checkpoint', lambda: early.execute('PRAGMA wal_checkpoint').fetchall()
    mapping = mmap.mmap(file, 100)
    yield 'msync', lambda: (mapping.write(b'1'), mapping.flush())


def syncs():
    """Prints each way that does not wait, or after which the cluster lacks an earlier commit."""
    early = database('early', 'WAL', 'NORMAL')
    count = 'SELECT count(*) FROM t'
    for name, sync in ways_to_sync(early):
        outcomes = set()
        for _ in range(3):
            early.executescript('INSERT INTO t VALUES (1); INSERT INTO t VALUES (1)')
            before = waits('sync', 'commit')
            early.execute('INSERT INTO t VALUES (1)')
            sync()
            stored = get(f'/db/query?db=early&q={urllib.parse.quote(count)}')
            if waits('sync', 'commit') == before:
                outcomes.add('does not wait')
            elif stored['results'][0]['values'][0][0] != early.execute(count).fetchone()[0]:
                outcomes.add('lacks a commit')
        if outcomes:
            print(name, min(outcomes))


def changes():
    """Makes 100 commits and 100 files without a sync, and prints how many calls have waited."""
    commit = committer('app', 'WAL', 'NORMAL')
    before = waits('commit', 'close')
    for _ in range(100):
        commit()
    for _ in range(100):
        with open('log', 'a') as log:
            log.write('x')
    print(waits('commit', 'close') - before, flush=True)
    # Closing the database would sync it.
    os._exit(0)


def frames():
    """Prints the fewest requests that a frame takes, in a WAL that is used several times."""
    db = database('frames', 'WAL', 'NORMAL')
    db.execute('PRAGMA wal_autocheckpoint = 300')
    # The mount reports its counts at intervals.
    while 'commit' not in mount()['calls']:
        time.sleep(0.05)

    def requests_after(commits):
        known = mount()['calls']['commit']
        for _ in range(commits):
            db.execute('UPDATE t SET v = v + 1')
        while (calls := mount()['calls'])['commit'] < known + commits - 10:
            time.sleep(0.05)
        return calls['commit'], calls['commit'] + calls['write']

    before = requests_after(600)
    for _ in range(20):
        after = requests_after(300)
        each = round((after[1] - before[1]) / (after[0] - before[0]))
        if each == 2:
            break
        before = after
    print(each)


{'syncs': syncs, 'changes': changes, 'frames': frames}[action]()
