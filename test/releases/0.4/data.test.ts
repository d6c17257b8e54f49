// Tier: long

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';

import { checkForks } from '../0.3/checks.ts';
import { activeMachine, ask, insert, SIDECAR, startMachine, VALUES } from './machines.ts';
import type { FormerNodes, Sidecars, Teams } from './make.ts';
import * as setup from './setup.ts';

const { TEAM_NODES, VOTERS } = setup;

test('sidecars of release 0.4 start their command, and set aside what was never sent', async () => {
  const [site, expected] = await setup.restore<Sidecars>('sidecar');
  await using _ = site;
  for (const n of VOTERS) startMachine(site, n, { command: SIDECAR });
  const active = await activeMachine(site);
  const rows = [...expected.rows, ['upgraded']];
  assert.deepEqual(await ask(site, active, 'app.db', insert('upgraded'), VALUES), rows);
  // The failed machine has also missed the migration that added `note`.
  const sql = 'SELECT value FROM item WHERE note IS NULL ORDER BY id';
  await site.eventually(() => {
    for (const n of VOTERS)
      assert.deepEqual(setup.onFile(site.path(`machine${n}/app.db`), sql), rows, `machine ${n}`);
  });
  const file = `machine${expected.failed}/app.db`;
  const { stdout } = await site.run(['sidecar-conflicts', '--db', file, '--json']);
  assert.match(stdout, /never sent/);
});

test('a cluster of release 0.4 with teams opens', async (t) => {
  const [site, expected] = await setup.restore<Teams>('teams');
  await using _ = site;
  Object.assign(site.headers, setup.login('root'));
  for (const n of TEAM_NODES) setup.startTeamNode(site, n);
  await site.ready(...TEAM_NODES);

  await t.test('each database is on its nodes, and every node answers for it', async () => {
    assert.deepEqual(await setup.placesOf(site), expected.places);
    for (const n of TEAM_NODES)
      assert.deepEqual(await setup.contentsOf(site, n), expected.contents);
  });

  await t.test('the changes and the history from before a move are there', async () => {
    const [first, ...later] = expected.changes;
    assert.ok(first !== undefined && later.length > 0);
    for (const n of TEAM_NODES) {
      assert.deepEqual(await setup.changesOf(site, n, 'db=tenant-moved&since=0'), expected.changes);
      assert.deepEqual(await setup.changesOf(site, n, `db=tenant-moved&since=${first.id}`), later);
    }
    await checkForks(site, expected.inHistory);
  });

  await t.test('signed tokens have the rights that they had', async () => {
    const may = async (token: string, target: string): Promise<boolean> => {
      const headers = { authorization: `Bearer ${token}` };
      const response = await site.fetch(1, `POST /db/${target}`, { headers, body: '["SELECT 1"]' });
      assert.ok([200, 401].includes(response.status), await response.text());
      return response.ok;
    };
    const { writer, reader, dropped } = expected.tokens;
    assert.equal(await may(writer, 'execute?db=tenant-moved'), true);
    assert.equal(await may(writer, 'query?db=tenant-fork'), false);
    assert.equal(await may(reader, 'query?db=tenant-moved'), true);
    assert.equal(await may(reader, 'execute?db=tenant-moved'), false);
    assert.equal(await may(dropped, 'query?db=tenant-new'), false);
  });

  await t.test('a database returns to the node that it has left', async () => {
    await site.json(1, 'POST /databases/tenant-moved/move?to=n1,n3,n4');
    assert.deepEqual((await setup.placesOf(site))['tenant-moved'], ['n1', 'n3', 'n4']);
    assert.equal(await setup.contentOf(site, 'tenant-moved'), expected.contents['tenant-moved']);
    await setup.commit(site, 'tenant-moved', 'upgraded');
    await setup.assertEqualNodes(site, 'tenant-moved', [1, 3, 4]);
  });
});

test('former nodes of release 0.4 hand over the past that only they have', async () => {
  const [site, expected] = await setup.restore<FormerNodes>('former');
  await using _ = site;
  const checkChanges = async (): Promise<void> =>
    assert.deepEqual(await setup.changesOf(site, 4, 'db=tenant-moved&since=0'), expected.changes);
  assert.deepEqual(setup.nodesWithRetiredFile(site), VOTERS);
  await setup.startSixNodes(site);
  await checkChanges();
  await site.eventually(() => {
    assert.deepEqual(setup.nodesWithRetiredFile(site), []);
    assert.deepEqual(globSync(site.path('n[123]/moved/*')), []);
    for (const n of [4, 5, 6]) assert.ok(globSync(site.path(`n${n}/history/*.past`)).length > 0);
  });
  await checkChanges();
  await checkForks(site, expected.inHistory, [4, 5, 6]);
});
