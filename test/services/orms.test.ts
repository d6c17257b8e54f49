// Tier: service

import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { ROOT } from '../../scripts/root.ts';
import { skip } from '../compat/clients.ts';
import { NODE_ORMS, writeThroughFaults } from '../compat/orm-faults.ts';
import { RECIPES } from '../docs/run.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { repetitions } from '../soak.ts';
import { LIBSQL_PYTHON } from './libsql-python.ts';

assert.equal(skip, false);
const { status } = spawnSync(LIBSQL_PYTHON, ['-c', 'import sqlalchemy_libsql']);
assert.equal(status, 0, 'This test needs Python 3.13 or older, and: pip install sqlalchemy-libsql');

test('the recipe for SQLAlchemy runs as written', async () => {
  await using cluster = await LibraryCluster.start(1);
  await cluster.node(0).databases.create('shop');
  await cluster.node(0).database('shop').execute("CREATE TABLE product AS SELECT 'Tea' AS name");
  const [recipe = ''] =
    /^from sqlalchemy.*?(?=^END)/ms.exec(readFileSync(join(ROOT, RECIPES), 'utf8')) ?? [];
  const program = recipe.replace('127.0.0.1:4001', cluster.urls[0] ?? '');
  assert.equal((await promisify(execFile)(LIBSQL_PYTHON, ['-c', program])).stdout, "['Tea']\n");
});

test('four ORMs write through kills and stops of the leader', (t) => {
  const writer = join(import.meta.dirname, 'sites/orm_writer.py');
  const orms = { ...NODE_ORMS, sqlalchemy: (url) => [LIBSQL_PYTHON, writer, url] };
  return writeThroughFaults(t, orms, repetitions({ usual: 1, soak: 10 }));
});
