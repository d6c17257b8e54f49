// Tier: long

// A sidecar applies what it has missed in turns, each of which is one write transaction.

import assert from 'node:assert/strict';
import { backup, DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import type { Site } from '../../sim/sidecar/site.ts';
import { World } from '../../sim/sidecar/world.ts';
import { series, TABLE } from './sql.ts';

test('a turn ends with the transaction that reaches 5,000 rows, over all shards', async () => {
  await using world = await World.start(3);
  const [a, b] = await world.pair(TABLE);
  for (let count = 0; count < 4; count++) await send(world, a, 3000);
  assert.deepEqual(await turnsOf(b), [6000, 6000]);
});

test('large transactions of two nodes that become complete together take a turn each', async () => {
  await using world = await World.start(3);
  const [a, b] = await world.pair(TABLE);
  const c = world.add();
  await world.converge();
  await send(world, a, 5100);
  await send(world, b, 5200);
  assert.deepEqual(await turnsOf(c), [5100, 5200]);
});

test('--transaction-rows divides what was written while no sidecar ran', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(TABLE, { transactionRows: 5000 });
  a.crash();
  for (let count = 0; count < 3; count++) insert(world, a, 2000);
  await world.settle(a);
  assert.deepEqual(await turnsOf(b), [5000, 1000]);
});

test('a sidecar repeats no turn after the application has kept the lock', async () => {
  await using world = await World.start(3);
  const [a, site] = await world.pair(TABLE, { transactionRows: 20 });
  for (let count = 0; count < 3; count++) await send(world, a, 20);
  await site.step('receive');
  site.app.exec('BEGIN IMMEDIATE');
  await assert.rejects(site.step('receive'), /the application holds the write lock/);
  site.app.exec('COMMIT');
  assert.deepEqual(await turnsOf(site), [20, 20]);
  assert.equal(site.sidecar.counts.received, 60);
});

test('a file that is restored between two turns gets the first one again', async () => {
  await using world = await World.start(3);
  const [a, site] = await world.pair(TABLE, { transactionRows: 20 });
  await backup(site.app, `${site.path}.old`);
  for (let count = 0; count < 3; count++) await send(world, a, 20);
  await site.step('receive');
  assert.equal(countOf(site), 20);
  using source = new DatabaseSync(`${site.path}.old`);
  await backup(source, site.path);
  await world.converge();
});

/** Sends one transaction that inserts `count` rows. The site receives nothing. */
async function send(world: World, site: Site, count: number): Promise<void> {
  insert(world, site, count);
  while (await site.step('collect', 'send'));
}

function insert(world: World, site: Site, count: number): void {
  const rows = `SELECT ${world.nowMs} * 1000 + n, 0 FROM (${series(count, '0')})`;
  world.write(site, `INSERT INTO t ${rows}`);
}

/** Lets a site catch up, and returns how many rows each step has added to its file. */
async function turnsOf(site: Site): Promise<readonly number[]> {
  const turns: number[] = [];
  for (let before = countOf(site); await site.step('receive'); before = countOf(site))
    if (countOf(site) > before) turns.push(countOf(site) - before);
  return turns;
}

function countOf(site: Site): number {
  return Number(site.rows('SELECT count(*) FROM t'));
}
