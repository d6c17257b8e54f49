"""A Flask application with a Huey worker. Both write the database, the queue and files."""

import contextlib
import pathlib
import shutil
import sqlite3

import flask
import huey

DATA = pathlib.Path("/data")

application = flask.Flask(__name__)
queue = huey.SqliteHuey(filename=str(DATA / "queue.db"), timeout=60)


def sql(statement, *values):
    with contextlib.closing(sqlite3.connect(DATA / "shop.db", 60, isolation_level=None)) as db:
        return db.execute(statement, values).fetchall()


@queue.task()
def make_invoice(name):
    shutil.copyfile(DATA / "uploads" / name, DATA / "invoices" / name)
    sql("INSERT INTO orders VALUES (?)", name)
    return name


@application.get("/health")
def health():
    """Needs no data, so a container that has outlived its volume would still answer."""
    return {}


@application.route("/orders/<name>", methods=["GET", "POST"])
def order(name):
    if flask.request.method == "POST":
        sql("INSERT INTO orders VALUES (?)", name)
    return sql("SELECT name FROM orders WHERE name = ?", name)


@application.route("/<any(uploads, invoices):kind>/<name>", methods=["GET", "POST"])
def document(kind, name):
    if flask.request.method == "GET":
        return (DATA / kind / name).read_bytes()
    flask.request.files["file"].save(DATA / "uploads" / name)
    if kind == "invoices":
        make_invoice(name).get(blocking=True, timeout=60)
    return {}


sql("CREATE TABLE IF NOT EXISTS orders (name PRIMARY KEY)")
for folder in ("uploads", "invoices"):
    (DATA / folder).mkdir(exist_ok=True)
