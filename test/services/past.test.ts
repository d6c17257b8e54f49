// Tier: service

/** Mistakes and disasters, with real processes and an archive in SeaweedFS. */

import assert from 'node:assert/strict';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { Program, runProgram } from '../cluster/program.ts';
import { ArchivedNode } from '../fault/archived-node.ts';
import { CREDENTIALS, Seaweed } from './seaweed.ts';

Object.assign(process.env, CREDENTIALS);
const seaweed = await Seaweed.start();
after(() => seaweed[Symbol.asyncDispose]());

/** Shifts `Date.now` by the number in a file, while that exists. */
const SHIFT = `import { existsSync, readFileSync } from 'node:fs';
const [now, file] = [Date.now, new URL('shift', import.meta.url)];
const shift = { get ms() { return existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0; } };
process.getBuiltinModule('worker_threads').setEnvironmentData('quorlite:test-clock-shift', shift);
Date.now = () => now() + shift.ms;`;

/** Returns a node that has the default retention, and the same command line for every start. */
function nodeOf(prefix: string, ...args: string[]): ArchivedNode {
  const node = new ArchivedNode(seaweed.url(`plain/${prefix}`));
  node.args.splice(0, Infinity, '--restore-from', node.archive, ...args);
  return node;
}

async function use<T>(
  { url }: ArchivedNode,
  run: (db: ReturnType<typeof connect>) => Promise<T>,
): Promise<T> {
  await using db = connect({ nodes: [url] });
  return await run(db);
}

/** Adds a row to a database, which it creates if needed. Returns the log index. */
function add(node: ArchivedNode, name: string, value: number, bytes = 0): Promise<number> {
  return use(node, async (db) => {
    if (!(await db.databases.list()).some((one) => one.name === name))
      await db.databases.create(name);
    const sql = `INSERT INTO t VALUES (${value}, randomblob(${bytes}))`;
    return (await db.database(name).execute(`CREATE TABLE IF NOT EXISTS t (a, b); ${sql}`)).index;
  });
}

function rows(node: ArchivedNode, name: string): Promise<string> {
  return use(node, async (db) =>
    (await db.database(name).query('SELECT a FROM t')).map(({ a }) => a).join(),
  );
}

async function now(): Promise<string> {
  await delay(20);
  const time = new Date().toISOString();
  await delay(20);
  return time;
}

async function database({ url }: ArchivedNode, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await runProgram(['database', ...args, '--url', url]);
  return stdout + stderr;
}

/** Returns the id of the first event of a change stream, or its error. */
async function firstEvent({ url }: ArchivedNode, query: string): Promise<string> {
  const headers = { accept: 'text/event-stream' };
  const response = await fetch(`${url}/db/changes?${query}`, { headers });
  let text = '';
  for await (const piece of response.body ?? []) {
    text += Buffer.from(piece as Uint8Array).toString();
    if (/^id: .*\n/m.test(text)) break;
  }
  return /^id: (.*)$/m.exec(text)?.[1] ?? text;
}

test('a restored cluster keeps its names, its past, and refuses old positions', async () => {
  await using node = nodeOf('cluster');
  await node.start();
  await add(node, 'shop', 1);
  await use(node, (db) => db.databases.configure('shop', { changes: true }));
  const since = await add(node, 'shop', 2);
  await add(node, 'main', 1);
  const time = await now();
  await add(node, 'main', 2);
  await add(node, 'shop', 3);
  const position = await firstEvent(node, `db=shop&since=${since}`);
  assert.match(position, /^\d+@\d+$/);
  await node.untilRestored('1,2,3', '--db', 'shop');
  await node.untilRestored('1,2');
  await node.kill();
  rmSync(node.data, { recursive: true });

  const answers = new Set<number>();
  const start = { isOver: false };
  const starting = node.start().finally(() => (start.isOver = true));
  while (!start.isOver) {
    const response = await fetch(`${node.url}/databases/shop`, { method: 'PUT' }).catch(() => null);
    answers.add(response?.status ?? 0);
    await delay(2);
  }
  await starting;
  assert(!answers.has(200));
  assert.deepEqual([await rows(node, 'shop'), await rows(node, 'main')], ['1,2,3', '1,2']);
  for (let value = 4; value < 40; value++) await add(node, 'shop', value);
  assert.match(await firstEvent(node, `db=shop&since=${position}`), /^Cannot read the changes/);
  await add(node, 'main', 3);
  await node.untilRestored('1,2,3');
  assert.equal(await node.restored('--at', time), '1');
});

test('a witness with --restore-from joins a cluster that has data only in main', async () => {
  await using node = new ArchivedNode(seaweed.url('plain/witness'));
  await node.start();
  await add(node, 'main', 1);
  const leader = await use(node, async (db) => (await db.cluster.members())[0]);
  const [http, peer] = await findFreePorts(2);
  const place = ['--http', `127.0.0.1:${http}`, '--peer', `127.0.0.1:${peer}`];
  const own = ['--data', join(node.folder, 'witness'), '--id', 'w', '--role', 'witness'];
  const cluster = ['--join', leader?.address ?? '', '--restore-from', node.archive];
  await using _witness = new Program(['serve', ...place, ...own, ...cluster]);
  const isReady = (): Promise<boolean> =>
    fetch(`http://127.0.0.1:${http}/readyz`).then(({ ok }) => ok);
  await until('the witness', async () => (await isReady().catch(() => false)) || null, 60_000);
});

test('a time means the database that had the name then, also after recover', async () => {
  await using node = nodeOf('names');
  await node.start();
  for (const [at, name] of ['shop', 'prod', 'staging', 'main'].entries()) await add(node, name, at);
  const time = await now();
  await use(node, async ({ databases }) => {
    await databases.drop('shop');
    await databases.create('shop');
    await databases.drop('prod');
    await databases.rename('staging', 'prod');
    for (const name of ['shop', 'prod']) await databases.fork(name, `old-${name}`, { at: time });
  });
  assert.deepEqual([await rows(node, 'old-shop'), await rows(node, 'old-prod')], ['0', '1']);
  await node.untilRestored('1', '--db', 'old-prod');
  await node.untilRestored('0', '--db', 'shop', '--at', time);
  await node.untilRestored('1', '--db', 'prod', '--at', time);

  await node.kill();
  const lagging = join(node.folder, 'lagging');
  cpSync(node.data, lagging, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  await node.start();
  await add(node, 'main', 4);
  const late = await now();
  await node.untilRestored('3,4');
  await node.kill();
  rmSync(node.data, { recursive: true });
  cpSync(lagging, node.data, { recursive: true });
  const recovered = await runProgram(['recover', '--data', node.data, '--yes', '--accept-loss']);
  assert.equal(recovered.code, 0, recovered.stderr);
  await node.start();
  await add(node, 'main', 5);
  await node.untilRestored('3,5');
  assert.equal(await node.restored('--at', late), '3,4');
});

test('a clock that was eight days ahead spoils no restore, and deletes nothing', async () => {
  await using node = nodeOf('clock');
  writeFileSync(join(node.folder, 'shift.mjs'), SHIFT);
  node.env['NODE_OPTIONS'] = `--import=${join(node.folder, 'shift.mjs')}`;
  await node.start();
  await add(node, 'gone', 7);
  await use(node, (db) => db.databases.drop('gone'));
  await node.untilRestored('7', '--db', 'gone');
  writeFileSync(join(node.folder, 'shift'), String(8 * 86_400_000));
  await add(node, 'main', 1);
  await add(node, 'other', 1);
  await use(node, (db) => db.databases.drop('other'));
  await delay(5000);
  writeFileSync(join(node.folder, 'shift'), '0');
  await add(node, 'main', 2);
  await delay(6000);
  await add(node, 'main', 3);
  const time = await now();
  const [row] = await use(node, async (db) => {
    await db.execute('DELETE FROM t');
    await db.databases.restore('main', { at: time });
    await db.databases.restore('gone');
    return db.query('SELECT unixepoch() AS seconds');
  });
  assert(Math.abs(Number(row?.['seconds']) - Date.now() / 1000) < 3600);
  assert.deepEqual([await rows(node, 'main'), await rows(node, 'gone')], ['1,2,3', '7']);
  await node.untilRestored('1,2,3', '--at', time);
});

test('an undo outlasts the limit and the loads of others, or is not promised', async () => {
  await using node = nodeOf('limit', '--history-size', '32MiB');
  await node.start();
  const first = await add(node, 'quiet', 1, 2_000_000);
  await add(node, 'quiet', 2);
  const at = String(await add(node, 'shop', 1));
  await add(node, 'shop', 2, 5_000_000);
  const [, undo = ''] =
    /--at (\d+)/.exec(await database(node, 'restore', 'shop', '--at', at)) ?? [];
  await add(node, 'loaded', 1, 500_000);
  await use(node, async (db) => {
    const file = join(node.folder, 'loaded.db');
    await db.database('loaded').backup(file);
    for (let count = 0; count < 75; count++) await db.databases.load('loaded', file);
  });
  await delay(3000);
  await database(node, 'restore', 'shop', '--at', undo);
  await use(node, (db) => db.databases.fork('quiet', 'early', { at: first }));
  assert.deepEqual([await rows(node, 'shop'), await rows(node, 'early')], ['1,2', '1']);

  for (let value = 3; value < 10; value++) await add(node, 'shop', value, 5_000_000);
  assert.match(await database(node, 'restore', 'shop', '--at', undo), /--history-size.*"force"/);
  assert.match(await database(node, 'drop', 'shop', '--yes'), /Warning: .*this may be final/);
});

test('a retry does not run twice after a restore, a load, or a drop and restore', async () => {
  await using node = nodeOf('keys');
  await node.start();
  await add(node, 'shop', 0);
  const pay = async (): Promise<string> => {
    const headers = { 'content-type': 'application/json', 'idempotency-key': 'pay-7f3c9a1e' };
    const body = JSON.stringify(['UPDATE t SET a = a + 100']);
    await fetch(`${node.url}/db/execute?db=shop`, { method: 'POST', headers, body });
    return rows(node, 'shop');
  };
  const found = [await pay()];
  await use(node, async (db) => {
    await db.databases.restore('shop', { at: await now() });
    found.push(await pay());
    await db.database('shop').backup(join(node.folder, 'shop.db'));
    await db.databases.load('shop', join(node.folder, 'shop.db'));
    found.push(await pay());
    await db.databases.drop('shop');
    await db.databases.restore('shop');
    found.push(await pay());
  });
  assert.deepEqual(found, ['100', '100', '100', '100']);
});
