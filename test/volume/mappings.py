"""Runs the code that each client sends, in the folder `data`, and answers with `result`."""

import ctypes
import fcntl
import mmap
import os
import select
import signal
import socket
import sqlite3
import struct
import sys
import threading
import time
import traceback

libc = ctypes.CDLL(None)
libc.mmap.restype = ctypes.c_void_p


def create(name):
    file = os.open(name, os.O_RDWR | os.O_CREAT)
    os.ftruncate(file, 1)
    return file


def map_without_descriptor(name):
    """Python's own mappings keep a descriptor. This one is also read-only at first."""
    file = create(name)
    address = libc.mmap(None, 1, mmap.PROT_READ, mmap.MAP_SHARED, file, ctypes.c_long(0))
    os.close(file)
    assert libc.mprotect(ctypes.c_void_p(address), 1, mmap.PROT_READ | mmap.PROT_WRITE) == 0
    return (ctypes.c_char * 1).from_address(address)


def rename_during_write():
    """The rename locks the folder, and then waits for the lock that the write has."""
    file = os.open('early', os.O_RDWR | os.O_CREAT)
    writer = threading.Thread(target=os.write, args=[file, b'x'])
    writer.start()
    while writer.is_alive():
        os.rename('early', 'moved')
        os.rename('moved', 'early')
    os.close(file)


def is_locked(file):
    """Whether another process is refused the file's lock."""
    if os.fork() == 0:
        os._exit(libc.lockf(file, os.F_TEST, ctypes.c_long(0)) != 0)
    return os.wait()[1] != 0


def lease(file):
    """Takes a write lease, and lists its signals."""
    signal.signal(signal.SIGIO, lambda *_: on_lease_break(file))
    fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)


def on_lease_break(file):
    signals.append(file)
    fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_UNLCK)


def read_in_epoll(file):
    """Makes the kernel read a file while it holds the lock of an epoll descriptor."""
    access = mmap.PROT_READ | mmap.PROT_WRITE
    events = libc.mmap(None, 1, access, mmap.MAP_SHARED, file, ctypes.c_long(0))
    with select.epoll() as epoll:
        epoll.register(client, select.EPOLLOUT)
        # Only the death of this process would end a deadlock.
        signal.alarm(20)
        assert libc.epoll_wait(epoll.fileno(), ctypes.c_void_p(events), 1, -1) == 1
        signal.alarm(0)


def read_after_stalled_write():
    """Stalls a write after its first page, for longer than a file takes to count as idle."""
    page = mmap.PAGESIZE
    file = create('stalled')
    os.write(file, b'a' * 2 * page)
    shown = mmap.mmap(file, 0)
    source = mmap.mmap(-1, 2 * page, mmap.MAP_PRIVATE)
    source[:page] = b'b' * page
    faults = stall_faults(ctypes.addressof(ctypes.c_char.from_buffer(source, page)))
    writer = threading.Thread(target=os.pwrite, args=[file, source, 0])
    writer.start()
    os.read(faults, 32)
    for _ in range(60):
        time.sleep(0.05)
        shown[0]
    os.close(faults)
    writer.join()
    return os.pread(file, 1, 0).decode()


def stall_faults(address):
    """Whoever touches the page at this address waits until the result is closed; see userfaultfd(2)."""
    number = {'x86_64': 323, 'aarch64': 282}[os.uname().machine]
    faults = libc.syscall(number, os.O_CLOEXEC)
    api, register, missing = 0xC018AA3F, 0xC020AA00, 1
    fcntl.ioctl(faults, api, struct.pack('3Q', 0xAA, 0, 0))
    fcntl.ioctl(faults, register, struct.pack('4Q', address, mmap.PAGESIZE, missing, 0))
    return faults


def is_opened_by_flush(names):
    """Whether inotify reports any event for these files during a flush."""
    watcher = libc.inotify_init()
    for name in names:
        assert libc.inotify_add_watch(watcher, name.encode(), 0xFFF) > 0
    os.fsync(folder)
    ready = select.select([watcher], [], [], 0)[0]
    os.close(watcher)
    return len(ready) > 0


def dirty_kb():
    """How much of this process's mappings on the volume the kernel has not written."""
    total = 0
    for words in map(str.split, open('/proc/self/smaps')):
        if not words[0].endswith(':'):
            counts = words[-1].startswith(os.getcwd()) and not words[-1].endswith('-shm')
        elif counts and words[0] in ('Private_Dirty:', 'Shared_Dirty:'):
            total += int(words[1])
    return total


os.chdir('data')
folder = os.open('.', os.O_RDONLY)
signals = []
server = socket.create_server(('127.0.0.1', int(sys.argv[1])))
while True:
    with server.accept()[0] as client:
        result = 'done'
        try:
            exec(client.makefile().read())
            client.sendall(str(result).encode())
        except ConnectionError:
            pass
        except Exception:
            client.sendall(traceback.format_exc().encode())
