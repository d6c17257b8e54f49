#!/usr/bin/python3
"""Stores the path of each POST, and lists them at a GET. It notes each SIGTERM on its way out."""

import http.server
import os
import signal
import sqlite3
import threading
import time

folder = "/files" if os.path.isdir("/files") else "files"


def sql(*statement):
    db = sqlite3.connect(f"{folder}/notes.db", isolation_level=None, timeout=60)
    rows = db.execute(*statement).fetchall()
    db.close()
    return rows


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        sql("INSERT INTO note VALUES (?)", [self.path[1:]])
        self.do_GET()

    def do_GET(self):
        with open("/proc/self/status") as status:
            capabilities = int(status.read().split("CapEff:")[1].split()[0], 16)
        notes = " ".join(text for (text,) in sql("SELECT text FROM note"))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"user {os.getuid()}, capabilities {capabilities}: {notes}".encode())

    def log_message(self, *_):
        pass


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
sql("CREATE TABLE IF NOT EXISTS note (text)")
server = http.server.ThreadingHTTPServer(("127.0.0.1", 3000), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
signal.sigwait([signal.SIGTERM])
time.sleep(0.5)
sql("INSERT INTO note VALUES (?)", ["twice" if signal.sigpending() else "bye"])
os._exit(143)
