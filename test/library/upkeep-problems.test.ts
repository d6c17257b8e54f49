// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import { WatchedProblems } from '../../src/base/pure/problems/list.suite.ts';
import type { ProblemKind } from '../../src/base/pure/problems/table.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import { Readiness } from '../../src/cluster/databases/readiness.ts';
import { open } from '../../src/index.ts';
import { until } from '../cluster/nodes.ts';

/** A folder with a plan for backups, and the options of a node in it. */
function setUp() {
  const root = fs.mkdtempSync(join(tmpdir(), 'quorlite-upkeep-'));
  const problems = new WatchedProblems();
  const plan = join(root, 'plan.json');
  const sub = { dir: root, name: 'saved' };
  const writePlan = (fields: object): string => {
    fs.writeFileSync(plan, JSON.stringify({ version: 1, type: 'file', sub, ...fields }));
    return plan;
  };
  const expect = (kind: ProblemKind, message: RegExp) =>
    until(`${kind} ${message}`, () => {
      problems.clock.advance(10_000);
      return message.exec(problems.of(kind));
    });
  const options = { directory: join(root, 'data'), logger: problems.logger };
  return {
    root,
    options,
    problems,
    writePlan,
    expect,
    [Symbol.dispose]: () => fs.rmSync(root, { recursive: true }),
  };
}

test('a failing backup is a problem until one succeeds', async () => {
  using site = setUp();
  await using db = await open({ ...site.options, autoBackup: site.writePlan({ interval: '1s' }) });
  fs.mkdirSync(join(site.root, 'saved'));
  await db.execute('CREATE TABLE t (x)');
  await site.expect('backup-failing', /^Cannot back up main/);
  fs.rmdirSync(join(site.root, 'saved'));
  await site.expect('backup-failing', /^$/);
});

test('initial data with a table that cannot be used is reported', async () => {
  using site = setUp();
  const file = new DatabaseSync(join(site.root, 'saved'));
  file.function('own', { deterministic: true }, (x) => x);
  file.exec('CREATE TABLE t (x); CREATE VIEW v AS SELECT own(x) FROM t');
  file.close();
  await using _db = await open({ ...site.options, autoRestore: site.writePlan({}) });
  await site.expect('restore-differs', /own/);
});

test('a leader that refuses requests for a restore reports no internal error', async (t) => {
  using site = setUp();
  const hold = t.mock.method(Readiness.prototype, 'hold');
  fs.mkdirSync(join(site.root, 'archive'));
  const archive = pathToFileURL(join(site.root, 'archive')).href;
  await using db = await open({ ...site.options, archive, restoreFrom: archive });
  await db.execute('CREATE TABLE t (x)');
  const [call] = hold.mock.calls;
  const release = (call.this as Readiness).hold(call.arguments[0]);
  assert.equal(site.problems.of('internal-error'), '');
  release();
});

test('a failing checkpoint is a problem until one succeeds', async (t) => {
  using site = setUp();
  const listen = `127.0.0.1:${(await findFreePorts(1))[0]}`;
  await using db = await open({ ...site.options, http: { listen } });
  await db.execute('CREATE TABLE t (x)');
  const { openSync } = fs;
  const failing = t.mock.method(fs, 'openSync', (...args: Parameters<typeof openSync>) => {
    if (!String(args[0]).includes('databases/1/main.')) return openSync(...args);
    throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
  });
  await fetch(`http://${listen}/snapshot`, { method: 'POST' });
  await site.expect('checkpoint-failing', /^Cannot write a checkpoint/);
  failing.mock.restore();
  await fetch(`http://${listen}/snapshot`, { method: 'POST' });
  await site.expect('checkpoint-failing', /^$/);
});

test('a catalog that cannot be read is a problem until it can', async (t) => {
  using site = setUp();
  await using db = await open(site.options);
  const error = new QuorliteError('overloaded', 'no memory');
  const failing = t.mock.method(CatalogTable.prototype, 'read', () => Promise.reject(error));
  const creation = Promise.allSettled([db.databases.create('shop')]);
  await site.expect('catalog-unread', /no memory/);
  failing.mock.restore();
  await site.expect('catalog-unread', /^$/);
  await creation;
});
