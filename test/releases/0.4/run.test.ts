// Tier: long

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';

import { must } from '../../../src/base/pure/assert.ts';
import {
  activeMachine,
  ask,
  insert,
  othersOf,
  PATHS,
  RUN,
  startMachine,
  VALUES,
} from './machines.ts';
import type { Run } from './make.ts';
import { query, restore, stop, VOTERS } from './setup.ts';

test('an application that ran under release 0.4 finds its databases on every machine', async () => {
  const [site, expected] = await restore<Run>('run');
  await using _ = site;
  const nodes = new Map(VOTERS.map((n) => [n, startMachine(site, n, { command: RUN })]));
  const added: string[][] = [];
  const waiting = new Set(VOTERS);
  let active = await activeMachine(site);
  for (;;) {
    const value = `machine ${active}`;
    added.push([value]);
    for (const [name, path] of Object.entries(PATHS)) {
      const rows = [...must(expected.rows[name], () => `No rows of ${name}`), ...added];
      assert.ok(existsSync(site.path(`machine${active}/${path}`)), `${path} on ${value}`);
      assert.deepEqual(await ask(site, active, path, insert(value), VALUES), rows);
      assert.deepEqual(await query(site, name, [VALUES], active), [rows]);
    }
    waiting.delete(active);
    if (waiting.size === 0) break;
    // The machine returns as a plain node, so that the application goes to one that has not had it.
    await stop(must(nodes.get(active), () => `No machine ${active}`));
    startMachine(site, active, { command: 'serve' });
    active = await activeMachine(site, othersOf(active));
  }
  const { databases } = await site.json<{ databases: { name: string }[] }>(
    active,
    'GET /databases',
  );
  assert.deepEqual(databases.map(({ name }) => name).toSorted(), [
    'main',
    'mapped',
    'sessions',
    'shop',
  ]);
});
