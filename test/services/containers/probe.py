#!/usr/bin/python3
"""Appends to the file `writers` of each volume that is mounted on this machine, whoever holds it.

Prints one line of JSON for each record that was synced. All machines share the clock.
"""

import json
import os
import re
import socket
import threading
import time


def volume_of(folder):
    """Under kubelet, this is the name of the PersistentVolume."""
    if folder.startswith("/var/lib/kubelet/"):
        return folder.split("/")[-2]
    return os.path.basename(folder).split(".")[0]


def append(folder, writer):
    began = time.time() * 1000
    record = f"{writer} {began}\n"
    try:
        with open(f"{folder}/writers", "r+b", buffering=0) as file:
            offset = file.seek(0, os.SEEK_END)
            file.write(record.encode())
            os.fsync(file.fileno())
    except OSError:
        return
    volume = volume_of(folder)
    times = {"beganMs": began, "endedMs": time.time() * 1000}
    line = json.dumps({"volume": volume, "writer": writer, "record": record, "offset": offset, **times})
    os.write(1, f"{line}\n".encode())


MOUNT = r"(\d+:\d+) / (/(?:mnt|run/quorlite-mounts|var/lib/kubelet/pods)/\S+) .* - fuse\S* (\S+)"
threads = {}
writers = {}
while True:
    with open("/proc/self/mountinfo") as table:
        mounts = {(device, source): folder for device, folder, source in re.findall(MOUNT, table.read())}
    writers = {key: writers.get(key, f"{socket.gethostname()} since {time.time()}") for key in mounts}
    for key, folder in mounts.items():
        if key not in threads or not threads[key].is_alive():
            threads[key] = threading.Thread(target=append, args=(folder, writers[key]), daemon=True)
            threads[key].start()
    time.sleep(1)
