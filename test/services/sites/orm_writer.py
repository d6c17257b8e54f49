"""python orm_writer.py URL TABLE: the same as test/compat/clients/orm-writer.mjs, with SQLAlchemy."""

import itertools
import json
import os
import sys
import threading
import time

from sqlalchemy import Column, Integer, StaticPool, create_engine
from sqlalchemy.orm import DeclarativeBase, Session

url, table = sys.argv[1:]


class Base(DeclarativeBase):
    pass


class Row(Base):
    __tablename__ = table
    id = Column(Integer, primary_key=True)
    attempt = Column(Integer)
    part = Column(Integer)


engine = create_engine(url.replace("http", "sqlite+libsql"), poolclass=StaticPool)
stalls = []


def read_input():
    for line in sys.stdin:
        stalls.append(int(line))
    os._exit(0)


threading.Thread(target=read_input).start()

for attempt in itertools.count(1):
    pause_ms = stalls.pop() if stalls else 0
    parts = 1 if pause_ms == 0 and attempt % 4 == 0 else 2
    error = None
    try:
        with Session(engine) as session, session.begin():
            session.add(Row(attempt=attempt, part=1))
            if parts == 2:
                session.flush()
                time.sleep((pause_ms or 5) / 1000)
                if attempt % 2 == 0:
                    session.add(Row(attempt=attempt, part=2))
                else:
                    with session.begin_nested():
                        session.add(Row(attempt=attempt, part=2))
    except Exception as cause:
        error = str(cause)
    outcome = {"attempt": attempt, "parts": parts, "pauseMs": pause_ms, "error": error}
    print(json.dumps(outcome), flush=True)
    time.sleep(0.02)
