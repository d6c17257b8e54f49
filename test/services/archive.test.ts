// Tier: service
// Alone: it bounds the age of the writes that the archive lacks.

// Real processes and a real S3 server. The bound of 3 s assumes a machine that does not stall.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { openStore } from '../../src/cluster/archive/open-store.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { FaultCluster, loopbackSpecs } from '../fault/cluster.ts';
import { repetitions } from '../soak.ts';
import { CREDENTIALS, Seaweed } from './seaweed.ts';

Object.assign(process.env, CREDENTIALS);
const seaweed = await Seaweed.start();
after(() => seaweed[Symbol.asyncDispose]());

const KEY = ['--archive-key', 'k'.repeat(32)];
const NAMES = ['main', 'shop', 'chain'];
const ROOT = { user: 'root', password: 'sécret' };

test('an object cannot be created twice, also under Object Lock', async () => {
  for (const bucket of ['plain', 'locked']) {
    const store = openStore(seaweed.url(`${bucket}/a b+ü`), new AbortController().signal);
    const created = [
      await store.create('log/1', Uint8Array.of(1, 2, 3)),
      await store.create('log/1', Uint8Array.of(4)),
    ];
    assert.deepEqual(created, ['created', 'exists']);
    assert.deepEqual([...((await store.get('log/1', { offset: 1, bytes: 9 })) ?? [])], [2, 3]);
    const list = async () => (await Array.fromAsync(store.list('log/'))).flat();
    assert.deepEqual(await list(), ['log/1']);
    await store.remove('log/1');
    assert.deepEqual([await store.get('log/1'), await list()], [null, []]);
  }
});

/** Returns the node that writes the archive, and its lag in seconds. */
async function writerOf(cluster: FaultCluster): Promise<{ at: number; lag: number } | null> {
  const headers = { authorization: `Basic ${Buffer.from('root:sécret').toString('base64')}` };
  const read = async (url: string): Promise<string> =>
    (await fetch(`${url}/metrics`, { headers })).text();
  const texts = await Promise.all(cluster.urls.map((url) => read(url).catch(String)));
  const at = texts.findIndex((text) => /^quorlite_archive_writer 1$/m.test(text));
  const [, lag] = /^quorlite_archive_lag_seconds (.*)$/m.exec(texts[at] ?? '') ?? [];
  return at === -1 ? null : { at, lag: Number(lag) };
}

/** Writes under faults, and destroys the cluster. Returns the age of each write at that time. */
async function writeAndLose(url: string): Promise<{ id: number; ageMs: number }[]> {
  await using cluster = await FaultCluster.start((folder) =>
    loopbackSpecs(folder, ['--archive', url, ...KEY]),
  );
  await using anonymous = connect({ nodes: cluster.urls });
  await anonymous.databases.create('shop', { maxBytes: 1e9 });
  await anonymous.databases.create('chain', { protocol: 'chain' });
  for (const name of NAMES)
    await anonymous.database(name).execute('CREATE TABLE t (id INTEGER PRIMARY KEY, b)');
  await anonymous.users.add(ROOT.user, { password: ROOT.password, perms: ['all'] });
  await using db = connect({ nodes: cluster.urls, ...ROOT });
  const [end, acknowledged] = [new AbortController(), [] as { id: number; atMs: number }[]];
  let next = 0;
  const write = async (): Promise<void> => {
    while (!end.signal.aborted) {
      const [id, sql] = [++next, 'INSERT INTO t VALUES (?, randomblob(200))'];
      await db
        .database(NAMES[id % 3] ?? '')
        .execute(sql, [id], { signal: end.signal })
        .then(
          () => acknowledged.push({ id, atMs: performance.now() }),
          () => {},
        );
    }
  };
  const writers = Promise.all(Array.from({ length: 8 }, write));
  const writes = (forMs: number): Promise<unknown> => {
    const [count, untilMs] = [acknowledged.length + 100, performance.now() + forMs];
    return until(
      'writes',
      () => (acknowledged.length > count && performance.now() > untilMs) || null,
    );
  };
  const lag = (holds: (seconds: number) => boolean): Promise<unknown> =>
    until('the lag', async () => holds((await writerOf(cluster))?.lag ?? NaN) || null);
  await writes(2000);
  // Writes go on while the bucket is frozen.
  seaweed.process.kill('SIGSTOP');
  await Promise.all([writes(4000), lag((seconds) => seconds > 3)]);
  seaweed.process.kill('SIGCONT');
  await lag((seconds) => seconds < 2);
  for (let round = 0; round < repetitions({ usual: 1, soak: 4 }); round++) {
    const { at } = await until('a writer', () => writerOf(cluster));
    await cluster.kill(at);
    cluster.node(at).start();
    await writes(4000);
  }
  const lostAt = performance.now();
  await cluster.kill(0, 1, 2);
  end.abort();
  await writers;
  for (const { spec } of cluster.nodes) rmSync(spec.directory, { recursive: true });
  return acknowledged.map(({ id, atMs }) => ({ id, ageMs: lostAt - atMs }));
}

test('a cluster that loses all disks comes back with every write older than 3 s', async (t) => {
  const url = seaweed.url('locked/cluster');
  const acknowledged = await writeAndLose(url);
  const verified = await runProgram(['archive', 'verify', url, ...KEY]);
  assert.equal(verified.code, 0, verified.stdout + verified.stderr);
  t.diagnostic(verified.stdout);

  const folder = mkdtempSync(join(tmpdir(), 'quorlite-restored-'));
  const args = ['--restore-from', url, '--archive', url, ...KEY];
  await using cluster = new FaultCluster(folder, await loopbackSpecs(folder, args));
  for (const node of cluster.nodes) node.start();
  await using db = connect({ nodes: cluster.urls, ...ROOT });
  await until('the restore', () => db.query('SELECT 1').catch(() => null), 120_000);
  const found = new Set<unknown>();
  for (const name of NAMES)
    for (const { id } of await db.database(name).query('SELECT id FROM t')) found.add(id);
  const ages = acknowledged.filter(({ id }) => !found.has(id)).map(({ ageMs }) => ageMs);
  const oldestMs = Math.round(Math.max(0, ...ages));
  t.diagnostic(
    `${acknowledged.length} writes, ${ages.length} missing, the oldest by ${oldestMs} ms`,
  );
  assert(oldestMs < 3000);
  const settings = (await db.databases.list()).map(
    (one) => `${one.settings.protocol} ${one.settings.maxBytes}`,
  );
  assert.deepEqual(settings, ['chain 0', 'raft 0', 'raft 1000000000']);
  assert.equal((await fetch(`${cluster.url(0)}/db/query?q=SELECT+1`)).status, 401);
});
