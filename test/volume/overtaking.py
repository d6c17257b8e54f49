"""overtaking.py MODE: makes a large commit, and prints how much other work has overtaken it."""
import ctypes, os, sqlite3, struct, sys, threading

AT_FDCWD, AT_STATX_DONT_SYNC, STATX_SIZE, SIZE_AT = -100, 0x4000, 0x200, 40

mode = sys.argv[1]
libc = ctypes.CDLL(None)


def cached_size(path):
    """Returns the size that the kernel knows. On some kernels, `stat` waits for a file's write."""
    found = ctypes.create_string_buffer(256)
    assert libc.statx(AT_FDCWD, path.encode(), AT_STATX_DONT_SYNC, STATX_SIZE, found) == 0
    return struct.unpack_from('Q', found, SIZE_AT)[0]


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
    size = cached_size(grown)
    open('note').read()
    side.execute('INSERT INTO t VALUES (1, 1)')
    if commit.is_alive():
        sizes.append(size)
# Only the rounds count that began when SQLite had written all pages but the last.
print(sum(size > os.stat(grown).st_size - 8192 for size in sizes))
big.close()
