// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { address, type Site } from '../site.ts';
import type { Cluster, Listed } from './make.ts';
import * as setup from './setup.ts';

const { VOTERS, WITNESS, REPLICA, contentOf, login, write } = setup;

test('a killed cluster of release 0.2 opens with all that it stored', async (t) => {
  const [site, expected] = await setup.restore<Cluster>('cluster');
  await using _ = site;
  const { history } = expected;
  site.setClock((history.at(-1)?.time ?? 0) + 60_000);
  Object.assign(site.headers, login('root'));
  using receiver = await setup.receive(site);
  for (const n of [...VOTERS, WITNESS, REPLICA]) setup.startNode(site, n);
  await site.ready(...VOTERS, WITNESS, REPLICA);

  await t.test('the rows of each database, on each node', async () => {
    for (const [name, content] of Object.entries(expected.contents)) {
      assert.deepEqual(await site.eventually(() => contentOf(site, 1, name)), content, name);
      await setup.assertEqualNodes(site, name, name === 'chain' ? VOTERS : [...VOTERS, REPLICA]);
    }
  });
  await t.test('the members and their roles', () => checkMembers(site));
  await t.test('the databases and their settings', () => checkDatabases(site, expected));
  await t.test('users, passwords and tokens', () => checkUsers(site, expected));
  await t.test('the objects of quorlite/craq', () => checkObjects(site));

  await t.test('the change history, and the positions of consumers', async () => {
    for (const n of [...VOTERS, REPLICA])
      assert.partialDeepStrictEqual(await setup.changesOf(site, n, '0'), history);
    for (const since of [history[1]?.id ?? '', expected.backupIndex]) {
      const changes = (await setup.changesOf(site, 2, since)).map((one) => one.changes);
      assert.deepEqual(
        changes,
        history.slice(2).map((one) => one.changes),
      );
    }
  });
  await t.test('a sink gets the changes after its position', async () => {
    await site.eventually(() => assert.ok(receiver.ids.size >= expected.undelivered.length));
    assert.deepEqual([...receiver.ids], expected.undelivered);
  });
  await t.test('a repeated request gets its reply, and has no effect', async () => {
    for (const { key, sql, reply } of expected.replies) {
      const repeated = await site.json(3, 'POST /db/request', [sql], { 'Idempotency-Key': key });
      assert.deepEqual(repeated, reply);
    }
    assert.deepEqual(await contentOf(site, 1, 'main'), expected.contents['main']);
  });
  await t.test('foreign keys are enforced where they were turned on', async () => {
    const orphan = 'INSERT INTO item (parent) VALUES (-1)';
    await assert.rejects(write(site, 'main', orphan), /FOREIGN KEY constraint failed/);
    await write(site, 'loaded', orphan);
  });
  await t.test('each database takes a write, which survives another kill', () =>
    checkWrites(site, Object.keys(expected.contents)),
  );
});

async function checkMembers(site: Site): Promise<void> {
  const { nodes } = await site.json<{ nodes: { id: string; voter: boolean; addr: string }[] }>(
    1,
    'GET /nodes?nonvoters&ver=2',
  );
  assert.deepEqual(
    nodes.map(({ id, voter, addr }) => `${id} ${voter} ${addr}`).sort(),
    [...VOTERS, WITNESS, REPLICA].map((n) => `n${n} ${n !== REPLICA} ${address(5 + n)}`),
  );
  const backup = await site.fetch(WITNESS, 'GET /db/backup');
  assert.equal(backup.headers.get('x-quorlite-error'), 'no-data');
}

async function checkDatabases(site: Site, expected: Cluster): Promise<void> {
  const list = async (): Promise<Listed[]> =>
    (await site.json<{ databases: Listed[] }>(1, 'GET /databases')).databases;
  const databases = await list();
  assert.equal(databases.length, expected.databases.length);
  for (const [at, { name, id, settings }] of expected.databases.entries()) {
    // The position of a sink advances.
    const wanted = structuredClone(settings);
    for (const sink of Object.values(wanted.sinks)) delete sink.position;
    assert.partialDeepStrictEqual(databases[at], { name, id, settings: wanted });
  }
  const orders = (all: readonly Listed[]): unknown => all.map(({ chain }) => chain?.order);
  await site.eventually(async () =>
    assert.deepEqual(orders(await list()), orders(expected.databases)),
  );
}

async function checkUsers(site: Site, { users, tokens }: Cluster): Promise<void> {
  assert.partialDeepStrictEqual(await site.json(1, 'GET /users'), users);
  const read = (database: string, table: string, headers: object): Promise<unknown> =>
    site.json(2, `POST /db/query?db=${database}`, [`SELECT count(*) FROM ${table}`], headers);
  const bearer = (token: string): object => ({ authorization: `Bearer ${token}` });
  await read('main', 'item', login('ann'));
  await assert.rejects(read('main', 'search', login('ann')), /no right/);
  await assert.rejects(read('main', 'item', { authorization: `Basic ${btoa('ann:x')}` }), / 401 /);
  await read('renamed', 'item', bearer(tokens.valid));
  await assert.rejects(read('main', 'item', bearer(tokens.valid)), / 401 /);
  await assert.rejects(read('renamed', 'item', bearer(tokens.revoked)), / 401 /);
}

async function checkObjects(site: Site): Promise<void> {
  const { connect } = await site.import<setup.Client>('quorlite/client');
  const { openKeyValue } = await site.import<setup.Craq>('quorlite/craq');
  await using db = connect({ nodes: [site.url(1)], ...setup.CLIENT });
  const objects = await openKeyValue(db, 'objects');
  // Each key must still hash to the chain that has it.
  const items = await Promise.all(Array.from('abcdef', (key) => objects.read(key)));
  assert.deepEqual(
    items.map(({ value, version }) => `${value && Buffer.from(value).toString()}@${version}`),
    ['aa@2', 'b@1', 'c@1', 'd@1', 'e@1', 'null@2'],
  );
}

async function checkWrites(site: Site, names: readonly string[]): Promise<void> {
  for (const name of names)
    await site.eventually(() => write(site, name, 'REPLACE INTO item VALUES (1000, 7, NULL)'));
  const readAll = (): Promise<unknown[]> =>
    Promise.all(
      names.map((name) =>
        site.json(1, `POST /db/query?db=${name}&level=linearizable`, [
          'SELECT count(*), max(id) FROM item',
        ]),
      ),
    );
  const written = await readAll();
  await site.kill();
  for (const n of VOTERS) setup.startNode(site, n);
  assert.deepEqual(await site.eventually(readAll), written);
}
