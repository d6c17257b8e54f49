// Tier: long

import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { findFreePorts } from '../../../src/base/net/free-ports.ts';
import { until } from '../nodes.ts';
import { assertEnded, Deployed, POLL_MS } from './deployed.ts';
import { Machines } from './machines.ts';

const ALL = [0, 1, 2];

test('a copy is active only while it answers, and is restarted and then handed over', async () => {
  await using machines = await Machines.make(3);
  const app = new Deployed(machines);
  const ports = await findFreePorts(3);
  const statusOf = async (at: number, path = '/active'): Promise<number> =>
    (await fetch(`http://127.0.0.1:${ports[at]}${path}`)).status;
  for (const at of ALL) {
    writeFileSync(machines.path(at, 'warming'), '');
    app.install(at, ['--health-timeout=6s', `--active-listen=127.0.0.1:${ports[at]}`]);
  }
  const { nodes } = await app.shows(0, /^(?=.*starting)(\w+ ){2}\w+$/);
  const first = nodes.findIndex(({ state }) => state === 'starting');
  await until('its port', () => app.get(first).catch(() => null));
  assert.deepEqual(await Promise.all(ALL.map((at) => statusOf(at))), [503, 503, 503]);
  for (const at of ALL) rmSync(machines.path(at, 'warming'));
  await until('/active', async () => (await statusOf(first)) === 200 || null);
  assert.equal(await statusOf(first, '/db/query?q=SELECT+1'), 404);

  const sickenUntilMoved = async (): Promise<number | null> => {
    await delay(POLL_MS);
    const at = (await Promise.all(ALL.map((one) => statusOf(one)))).indexOf(200);
    if (at === first) await app.get(first, '/sicken').catch(() => {});
    return at === first || at === -1 ? null : at;
  };
  const next = await until('another node', sickenUntilMoved, 120_000);
  assert.match(await app.get(next), /^\+1 -1 \+1 -1 \+1/);
  assert.equal((await fetch(`${machines.url(first)}/active`)).status, 503);
  const metrics = await (await fetch(`${machines.url(first)}/metrics`)).text();
  assert.match(
    metrics,
    /^quorlite_application_serving 0\n.*^quorlite_application_failures_total [2-9]/ms,
  );
  assert.doesNotMatch(metrics, /^(?=.*"\/active").*outcome="failed"/m);

  rmSync(machines.path(first, 'server.cjs'));
  assertEnded(await app.run(0, `app move m${first}`), 1, /server.cjs is missing/);
  writeFileSync(machines.path(next, 'broken'), '');
  assertEnded(await app.run(0, 'app restart'), 1, /on node m\d, it exited with code 7/);
});

test('with --active all, a stop outlasts a restart of the node', async () => {
  await using machines = await Machines.make(1);
  const app = new Deployed(machines);
  app.install(0, ['--active=all']);
  await app.shows(0, /^serving$/);
  assertEnded(await app.run(0, 'app stop'), 0, /is stopped/);
  machines.programs[0]?.signal('SIGTERM');
  assert.equal((await machines.programs[0]?.ended())?.code, 0);
  app.start(0, ['--active=all']);
  await app.shows(0, /^stopped$/);
  assertEnded(await app.run(0, 'app start'), 0, /is serving on m0/);
  assert.equal(await app.get(0), '+1 -1 +1');
  assert.deepEqual((await app.shows(0, /^serving$/)).databases.names, ['app']);
});
