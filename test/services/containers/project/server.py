"""The services `web` and `downloads` of compose.yaml. They store numbers as rows, files and keys.

PUT /KIND/N stores a number. GET /KIND/latest lists the highest one, and GET /KIND/all all of them.
"""

import functools
import hashlib
import http.server
import json
import os
import pathlib
import signal
import threading

import pymysql
import redis

DATA = pathlib.Path("/data")
keys = redis.Redis("redis")
sql_turn = threading.Lock()


@functools.cache
def database():
    password = os.environ["DB_PASSWORD"]
    db = pymysql.connect(host="db", user="shop", password=password, database="shop", autocommit=True)
    db.query("CREATE TABLE IF NOT EXISTS orders (number INT PRIMARY KEY)")
    return db


def sql(statement, *values):
    with sql_turn, database().cursor() as cursor:
        cursor.execute(statement, values)
        return [row[0] for row in cursor]


@functools.cache
def index(flags):
    """The list of uploads stays open. So nothing syncs it, and the kernel's cache answers reads."""
    return os.open(DATA / "index", flags, 0o644)


def content(number):
    """Each tenth upload is large enough for a blob."""
    return hashlib.shake_128(b"%d" % number).digest(5_000 if number % 10 else 300_000)


def store(kind, number):
    if kind == "rows":
        sql("INSERT INTO orders VALUES (%s)", number)
    elif kind == "keys":
        keys.set(number, "stored")
    else:
        (DATA / str(number)).write_bytes(content(number))
        os.write(index(os.O_WRONLY | os.O_APPEND | os.O_CREAT), b"%d\n" % number)


def load(kind, part):
    if kind == "rows":
        return sql("SELECT number FROM orders ORDER BY number")[part]
    if kind == "keys":
        return sorted(map(int, keys.keys()))[part]
    numbers = sorted(map(int, os.pread(index(os.O_RDONLY), 1 << 20, 0).split()))[part]
    return [number for number in numbers if (DATA / str(number)).read_bytes() == content(number)]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_GET(self):
        try:
            status, body = 200, {"numbers": self.act(), "version": int(os.environ["VERSION"])}
        except (OSError, pymysql.Error, redis.RedisError) as error:
            status, body = 503, repr(error)
        encoded = json.dumps(body).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", len(encoded))
        self.end_headers()
        self.wfile.write(encoded)

    do_PUT = do_GET

    def act(self):
        if self.path == "/health":
            return [keys.dbsize(), *sql("SELECT 1")]
        _, kind, word = self.path.split("/")
        if self.command == "GET":
            return load(kind, slice(-1 if word == "latest" else 0, None))
        store(kind, int(word))
        return []


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever()
