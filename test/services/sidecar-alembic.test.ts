// Tier: service

// Runs a migration that Alembic has generated, and that drops the sidecar's tables because the
// models lack them. PYTHON names a Python that has Alembic.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import {
  activeOf,
  fileOf,
  IDLE_COMMAND,
  Machines,
  shows,
  statusWhen,
} from '../sidecar/machines.ts';

const PYTHON = process.env['PYTHON'] ?? 'python3';

const SCHEMA = `CREATE TABLE note (id INTEGER NOT NULL PRIMARY KEY, text VARCHAR UNIQUE);
  INSERT INTO note VALUES (1, 'before')`;

/** The filter of the manual. */
const FILTER = 'include_name=lambda name, kind, parents: not (name or "").startswith("__marmot__")';

function environmentOf(file: string, filter: string): string {
  return `
from alembic import context
from sqlalchemy import Column, Integer, MetaData, String, Table, create_engine
models = MetaData()
Table('note', models, Column('id', Integer, primary_key=True), Column('text', String, unique=True),
      Column('stars', Integer))
with create_engine('sqlite:///${file}').connect() as connection:
    context.configure(connection=connection, target_metadata=models, ${filter})
    with context.begin_transaction():
        context.run_migrations()
`;
}

for (const hasCommand of [false, true])
  for (const filter of ['', FILTER]) {
    const how = `${filter === '' ? 'without' : 'with'} the filter`;
    test(`${hasCommand ? 'the active node' : 'a node'} writes after Alembic ${how}`, async (t) => {
      const { status } = spawnSync(PYTHON, ['-c', 'import alembic']);
      assert.equal(status, 0, 'Alembic is missing. Run: pip install alembic');
      await using machines = await Machines.start(SCHEMA, [], hasCommand ? IDLE_COMMAND : []);
      const { cluster, apps } = machines;
      const at = hasCommand ? await activeOf(cluster) : 0;
      const cwd = join(cluster.directory, 'project');
      const alembic = (...words: readonly string[]): number | null => {
        const done = spawnSync(PYTHON, ['-B', '-m', 'alembic', ...words], {
          cwd,
          encoding: 'utf8',
        });
        if (done.status !== 0) t.diagnostic(done.stderr.slice(-400));
        return done.status;
      };
      mkdirSync(cwd);
      assert.equal(alembic('init', 'steps'), 0);
      writeFileSync(
        join(cwd, 'steps/env.py'),
        environmentOf(fileOf(cluster.node(at).spec), filter),
      );
      assert.equal(alembic('revision', '--autogenerate'), 0);
      const upgraded = alembic('upgrade', 'head');
      // Without the filter, Alembic may note its version before the tables are back.
      if (filter !== '') assert.equal(upgraded, 0);
      for (const app of apps) await shows(app, 'SELECT * FROM note', '1,before,');
      await machines.converged();
      apps[at]?.exec("INSERT INTO note VALUES (2, 'after', 5)");
      for (const app of apps) await shows(app, 'SELECT * FROM note', '1,before,,2,after,5');
      await statusWhen(cluster.url(at), (now) => now.error === '' && now.state === 'replicating');
      assert.equal((await fetch(`${cluster.url(at)}/readyz`)).status, 200);
      assert.equal(cluster.output(at).includes('Another program has dropped'), filter === '');
    });
  }
