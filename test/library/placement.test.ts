// Tier: long

/** The routes, calls and commands on placement, with four nodes. The tests build on each other. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { summaryOf } from '../../src/cli/cluster/summary.ts';
import { survey } from '../../src/cli/cluster/survey.ts';
import { checkCluster } from '../../src/cli/doctor/cluster.ts';
import { open, type OpenOptions, type PlacementReport } from '../../src/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from './nodes.ts';

const IDS = ['n1', 'n2', 'n3', 'n4'];

// Without a majority, the third node takes one election timeout to close.
const cluster = await LibraryCluster.start(4, { copies: 3, electionTimeoutMs: 1000 });
const db = connect({ nodes: cluster.urls });
after(async () => {
  await db.close();
  await cluster[Symbol.asyncDispose]();
});

function ask(id: string, target: string, init: RequestInit = {}): Promise<Response> {
  return fetch(`http://${cluster.urls[IDS.indexOf(id)]}${target}`, { redirect: 'manual', ...init });
}

async function nodesOf(name: string): Promise<readonly string[]> {
  const [info] = await db.databases.list({ match: name });
  return (info?.nodes ?? []).toSorted();
}

/** Creates a database, waits for its leader, and returns the node that has no copy of it. */
async function create(name: string): Promise<string> {
  await db.databases.create(name);
  const nodes = await nodesOf(name);
  const outside = IDS.filter((id) => !nodes.includes(id));
  assert.equal(outside.length, 1);
  const inside = cluster.node(IDS.findIndex((id) => nodes.includes(id)));
  await inside.database(name).execute('CREATE TABLE t (a)');
  return outside.join();
}

function settled(): Promise<PlacementReport> {
  return until('the end of the moves', async () => {
    const report = await db.cluster.placement();
    return report.remaining === 0 ? report : null;
  });
}

test('open() refuses invalid options on placement', async () => {
  const invalid: Partial<OpenOptions>[] = [
    { copies: 2 },
    { replaceAfterMs: 0 },
    { replaceAfterMs: NaN },
  ];
  for (const options of invalid)
    await assert.rejects(open({ directory: ':memory:', ...options }), { code: 'configuration' });
});

test('a node without a copy answers its first request about the leader', async () => {
  const write = { method: 'POST', body: 'DELETE FROM t' };
  const cases = [
    ['/leader?', {}, 200, /"leader":true/],
    ['/readyz?', {}, 200, /db ok/],
    ['/status?key=store&', {}, 200, /"leader":{"node_id":"n\d".*"ready":true/],
    ['/db/execute?queue&wait&', write, 200, /^{"results":\[\],"sequence_number"/],
    ['/db/backup?redirect&', {}, 301, /^/],
    ['/db/execute?redirect&', write, 301, /^/],
  ] as const;
  for (const [at, [target, init, status, pattern]] of cases.entries()) {
    const response = await ask(await create(`t${at}`), `${target}db=t${at}`, init);
    const text = await response.text();
    assert.equal(response.status, status, `${target} ${text}`);
    assert.match(text, pattern);
  }
});

test('move() changes nothing in a dry run, and otherwise moves the rows', async () => {
  const outside = await create('shop');
  await db.database('shop').execute('INSERT INTO t VALUES (7)');
  const from = await nodesOf('shop');
  const to = [outside, ...from.slice(1)].sort();
  const { waiting } = await db.databases.move('shop', to, { dryRun: true });
  assert.deepEqual(
    waiting.map(({ names }) => names),
    [['shop']],
  );
  assert.equal((await cluster.node(0).cluster.placement()).remaining, 0);
  await assert.rejects(db.databases.move('shop', ['n1']), /name 3 different nodes/);
  await assert.rejects(cluster.node(1).databases.move('main', to), /it is on all nodes/);
  await db.databases.move('shop', to);
  await settled();
  assert.deepEqual(await nodesOf('shop'), to);
  assert.deepEqual(await db.database('shop').query('SELECT a FROM t'), [{ a: 7 }]);
});

test('rebalance() fills an empty node, and drain() empties it', async () => {
  const last = async (): Promise<unknown> => {
    const { state, databases } = (await settled()).nodes.find(({ id }) => id === 'n4') ?? {};
    return [state, databases !== 0];
  };
  for (const { name } of await db.databases.list())
    if (name !== 'main') await db.databases.move(name, ['n1', 'n2', 'n3']);
  await settled();
  assert((await db.cluster.rebalance({ dryRun: true })).remaining > 0);
  assert.deepEqual(await last(), ['ready', false]);
  await db.cluster.rebalance();
  assert.equal((await ask('n1', '/placement/drain', { method: 'POST' })).status, 400);
  assert((await db.cluster.drain('n4', { dryRun: true })).remaining > 0);
  assert.deepEqual(await last(), ['ready', true]);
  await db.cluster.drain('n4');
  assert.deepEqual(await last(), ['drained', false]);
  await db.cluster.drain('n4', { undo: true });
  assert.deepEqual(await last(), ['ready', false]);
});

test('of two drains at once, only one is accepted, and drains lower no copies', async () => {
  const drains = [2, 3].map((at) => cluster.node(at).cluster.drain(`n${at + 1}`));
  const refused = (await Promise.allSettled(drains)).filter((one) => one.status === 'rejected');
  assert.equal(refused.length, 1);
  assert.match(String(refused[0]?.reason), /no other node can take/);
  await db.databases.create('five', { copies: 5 });
  assert.deepEqual(await nodesOf('five'), IDS);
  assert.match((await settled()).problems.join(), /No other node can take the copies of n[34]/);
  await db.databases.drop('five');
  for (const id of ['n3', 'n4']) await db.cluster.drain(id, { undo: true });
});

test('a database that returns to all nodes remains to be moved until each has a copy', async () => {
  await create('wide');
  const wide = db.database('wide');
  // Enough that the copy takes longer than a report.
  await wide.execute('INSERT INTO t VALUES (randomblob(8000000))');
  await db.databases.configure('wide', { copies: 0 });
  await settled();
  const response = await ask('n1', '/nodes?db=wide&ver=2');
  const { nodes } = (await response.json()) as { nodes: { id: string }[] };
  assert.deepEqual(nodes.map(({ id }) => id).sort(), IDS, 'the voters');
  await db.databases.drop('wide');
});

test('status and doctor report the placement, and miss no copy', async () => {
  const url = cluster.urls.join(',');
  const access = { url, user: null, token: null, ca: null, cert: null, key: null, insecure: false };
  const { placement } = summaryOf(await survey(access, 30_000));
  assert.equal(placement?.databases, 7);
  await until('a sound cluster', async () => {
    const findings = (await checkCluster(access)).filter(({ check }) =>
      ['placement', 'copy', 'leader', 'quorum'].includes(check),
    );
    return (
      findings.map(({ check, level }) => `${check} ${level}`).join() === 'quorum ok,placement ok' ||
      null
    );
  });
});
