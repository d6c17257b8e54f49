// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { connect } from '../../../src/sdk/remote/connect.ts';
import type { Site } from '../site.ts';
import { checkForks } from './checks.ts';
import type { Cluster, Listed, Reply } from './make-cluster.ts';
import { syncLibsql, syncTurso } from './replicas.ts';
import * as setup from './setup.ts';

const { VOTERS, WITNESS, REPLICA, contentOf, query, write } = setup;

test('a killed cluster of release 0.3 opens with all that it stored', async (t) => {
  const [site, expected] = await setup.restore<Cluster>('cluster');
  await using _ = site;
  const { contents, moments, unarchived } = expected;
  site.env['QUORLITE_ARCHIVE'] = setup.archiveOf(site);
  site.env['QUORLITE_ARCHIVE_KEY'] = setup.KEYS.new;
  Object.assign(site.headers, setup.login('root'));
  using receiver = await setup.receive(site);
  await start(site);

  await t.test('the rows of each database, on each node', async () => {
    assert.deepEqual(await setup.contentsOf(site), contents);
    for (const name of Object.keys(contents))
      await setup.assertEqualNodes(site, name, name === 'chain' ? VOTERS : [...VOTERS, REPLICA]);
  });
  await t.test('the databases, also the dropped ones, and their settings', async () => {
    const listed = await site.json<Listed>(1, 'GET /databases');
    assert.partialDeepStrictEqual(listed.databases, lastingPartOf(expected.listed));
    assert.partialDeepStrictEqual(listed.dropped, expected.listed.dropped);
  });
  await t.test('users and tokens', async () => {
    assert.partialDeepStrictEqual(await site.json(1, 'GET /users'), expected.users);
    const bearer = { authorization: `Bearer ${expected.token}` };
    await site.json(2, 'POST /db/query?db=shop', ['SELECT 1'], bearer);
    await assert.rejects(site.json(2, 'POST /db/query', ['SELECT 1'], bearer), / 401 /);
  });
  await t.test('replicas in clients get only the pages that they lack', async () => {
    const synced = { content: contents['main'], isPartial: true };
    assert.deepEqual(await syncTurso(site, 1), synced);
    assert.deepEqual(await syncLibsql(site, 1), synced);
  });
  await t.test('change streams go on after each id', () => checkStreams(site, expected));
  await t.test('a sink gets the changes after its position', async () => {
    await site.eventually(() => assert.ok(receiver.ids.size >= expected.undelivered.length));
    assert.deepEqual([...receiver.ids], expected.undelivered);
  });
  await t.test('a repeated request has no effect', () => checkReplies(site, expected));
  await t.test('the lists of commits', async () => {
    for (const [name, { commits }] of Object.entries(expected.commits)) {
      const listed = await site.json<{ commits: unknown }>(2, `GET /databases/${name}/history`);
      assert.partialDeepStrictEqual(listed.commits, commits, name);
    }
  });
  await t.test('each moment can be forked, by its time and by its index', () =>
    checkForks(site, [...moments, ...unarchived], VOTERS),
  );
  await t.test('vector indexes, and applied migrations', () => checkSearch(site, expected));
  await t.test('a dropped database comes back with its settings', async () => {
    await site.json(2, 'POST /databases/dropped/restore');
    assert.equal(await contentOf(site, 'dropped'), expected.dropped['dropped']);
    const large = 'INSERT INTO item (value) VALUES (zeroblob(2000000))';
    await assert.rejects(write(site, 'dropped', large), /full|limit/);
  });
  await t.test('a restore is undone as promised, and so is that restore', async () => {
    const line = `POST /databases/shop/restore?at=${expected.undo.index}`;
    const { undo } = await site.json<{ undo: number }>(3, line);
    assert.equal(await contentOf(site, 'shop'), expected.undo.content);
    await site.json(1, `POST /databases/shop/restore?at=${undo}`);
    assert.equal(await contentOf(site, 'shop'), contents['shop']);
  });
  await t.test('old and new moments survive another kill', async () => {
    const { time, content } = await setup.commit(site, 'main', 'after the upgrade');
    await setup.commit(site, 'main', 'before the kill');
    await site.kill();
    await start(site);
    const times = moments.filter(([name, at]) => /main|dropped/.test(name) && at.endsWith('Z'));
    await checkForks(site, [...times, ['main', time, content]], VOTERS);
  });
});

test('members that stay down after the upgrade keep no client from setting copies', async () => {
  const [site] = await setup.restore<Cluster>('cluster');
  await using _ = site;
  Object.assign(site.headers, setup.login('root'));
  for (const n of VOTERS) setup.startNode(site, n);
  await site.ready(...VOTERS);
  await using client = connect({ nodes: [site.url(1)], ...setup.CLIENT });
  await client.databases.configure('shop', { copies: 3 });
  const [shop] = await client.databases.list({ match: 'shop' });
  assert.equal(shop?.settings.copies, 3);
});

async function start(site: Site): Promise<void> {
  for (const n of [...VOTERS, WITNESS, REPLICA]) setup.startNode(site, n);
  await site.ready(...VOTERS, WITNESS, REPLICA);
}

/** Leaves out what moves on: positions of sinks, windows, and the states of chains. */
function lastingPartOf({ databases }: Listed): unknown {
  return structuredClone(databases).map(({ name, id, settings }) => {
    for (const sink of Object.values(settings.sinks)) delete sink.position;
    return { name, id, settings };
  });
}

async function checkStreams(site: Site, { streams, replacedId }: Cluster): Promise<void> {
  for (const [name, events] of Object.entries(streams)) {
    for (const n of [...VOTERS, REPLICA])
      assert.partialDeepStrictEqual(await setup.changesOf(site, n, `db=${name}&since=0`), events);
    for (const [at, { id }] of events.slice(0, -1).entries()) {
      const rest = await setup.changesOf(site, 2, `db=${name}&since=${id}`);
      assert.deepEqual(
        rest.map(({ changes }) => changes),
        events.slice(at + 1).map(({ changes }) => changes),
        `${name} since ${id}`,
      );
    }
  }
  await assert.rejects(setup.changesOf(site, 2, `db=shop&since=${replacedId}`), /replaced/);
}

async function checkReplies(site: Site, expected: Cluster): Promise<void> {
  const repeat = ({ name, key, sql }: Reply): Promise<unknown> =>
    site.json(3, `POST /db/request?db=${name}`, [sql], { 'Idempotency-Key': key });
  for (const kept of expected.replies) assert.deepEqual(await repeat(kept), kept.reply);
  await assert.rejects(repeat(expected.replacedReply), /whether the request was executed/);
  for (const name of ['main', 'shop'])
    assert.equal(await contentOf(site, name), expected.contents[name]);
}

async function checkSearch(site: Site, { found }: Cluster): Promise<void> {
  assert.deepEqual(await query(site, 'search', setup.SEARCHES), found);
  const short = "INSERT INTO note (meaning) VALUES (vector('[1,2]'))";
  await assert.rejects(write(site, 'search', short), /dimensions/);
  // SQLite must compute the same index keys as the release, or it cannot remove them.
  assert.deepEqual(await query(site, 'search', ['PRAGMA integrity_check']), [[['ok']]]);
  await write(site, 'search', 'DELETE FROM note WHERE id > 5');
  assert.deepEqual(await query(site, 'search', ['PRAGMA integrity_check']), [[['ok']]]);
  const { connect } = await site.import<setup.Client>('quorlite/client');
  await using db = connect({ nodes: [site.url(1)], database: 'search', ...setup.CLIENT });
  assert.deepEqual(await db.migrate(site.path('migrations')), []);
}
