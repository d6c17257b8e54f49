"""Serves stores that write through a mapping, with a process for each connection.

A client names a store and a folder, and gets `ok`. It then sends `put KEY` or `get KEY`, and gets
`ok`, `missing` or `wrong`. The arguments are the port and the program for Badger.
"""

import dbm.gnu
import os
import signal
import socket
import sys

import kyotocabinet
import lmdb
import tdb
from bsddb3 import db

# A damaged store can wait for ever for a lock. Its process then ends after this time.
HANG_SECONDS = 20


def open_gdbm():
    store = dbm.gnu.open('store', 'c')
    return store.__setitem__, store.get, store.close


def open_berkeley(environment_flags, store_flags):
    environment = db.DBEnv()
    environment.open('.', db.DB_CREATE | db.DB_INIT_MPOOL | environment_flags)
    store = db.DB(environment)
    store.open('store', db.DB_BTREE, db.DB_CREATE | store_flags)
    return store, environment.close


def open_berkeley_log(recovery=0):
    flags = db.DB_INIT_TXN | db.DB_INIT_LOG | db.DB_INIT_LOCK | recovery
    store, close = open_berkeley(flags, db.DB_AUTO_COMMIT)
    return store.put, store.get, close


def open_berkeley_log_recovered():
    return open_berkeley_log(db.DB_RECOVER)


def open_berkeley_cdb_recovered():
    db.DBEnv().remove('.', db.DB_FORCE)
    return open_berkeley_cdb()


def open_berkeley_cdb():
    store, close = open_berkeley(db.DB_INIT_CDB, 0)

    def put(key, value):
        store.put(key, value)
        store.sync()

    return put, store.get, close


def open_tdb():
    store = tdb.Tdb('store', 0, tdb.DEFAULT, os.O_RDWR | os.O_CREAT)
    return store.store, store.get, store.close


def open_kyoto():
    store = kyotocabinet.DB(kyotocabinet.DB.GEXCEPTIONAL)
    store.open('store.kch', store.OWRITER | store.OCREATE | store.OAUTOTRAN)
    return store.set, store.get, store.close


def open_lmdb():
    store = lmdb.open('.', writemap=True, sync=False, metasync=False)

    def put(key, value):
        with store.begin(write=True) as transaction:
            transaction.put(key, value)

    def get(key):
        with store.begin() as transaction:
            return transaction.get(key)

    return put, get, store.close


def open_badger():
    signal.alarm(0)
    os.execv(sys.argv[2], sys.argv[2:])


def serve(kind, folder):
    os.makedirs(folder, exist_ok=True)
    os.chdir(folder)
    os.write(1, b'ok\n')
    signal.alarm(HANG_SECONDS)
    put, get, close = globals()[f'open_{kind}']()
    signal.alarm(0)
    for line in sys.stdin:
        signal.alarm(HANG_SECONDS)
        verb, key = line.encode().split()
        if verb == b'put':
            put(key, key * 40)
        os.write(1, {key * 40: b'ok\n', None: b'missing\n'}.get(get(key), b'wrong\n'))
        signal.alarm(0)
    signal.alarm(HANG_SECONDS)
    close()


signal.signal(signal.SIGCHLD, signal.SIG_IGN)
server = socket.create_server(('127.0.0.1', int(sys.argv[1])))
os.write(1, b'started\n')
while True:
    with server.accept()[0] as client:
        if os.fork() == 0:
            server.close()
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            os.dup2(client.fileno(), 0)
            os.dup2(client.fileno(), 1)
            if words := sys.stdin.readline().split():
                serve(*words)
            os._exit(0)
