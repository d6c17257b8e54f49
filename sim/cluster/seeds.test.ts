// Tier: long

// A run bans real timers, so each has a process of its own.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { findBug, simulate } from './find-bug.ts';

test('whole nodes keep their promises in a few short runs', async () => {
  const output = await simulate(['--from', '4', '--seeds', '2']);
  assert.match(output, /^2 seeds from 4/);
  assert.match(output, /rename done/);
});

test('an application keeps its promises under an operator', async () => {
  assert.match(
    await simulate(['--lifecycle', '--from', '1', '--seeds', '1']),
    /^(?!.*\nseed )1 seeds.*app move done/s,
  );
});

test('clones stay out of production, and moved nodes stay in it', async () => {
  assert.match(await simulate(['--clones', '--from', '60000', '--seeds', '4']), /^4 seeds from/);
});

test('a leader whose disk hangs hands over, and a new node waits for its data', async () => {
  assert.match(
    await simulate(['--disks', '--from', '1', '--seeds', '1']),
    /^1 seeds.*hang of leader/s,
  );
});

test('a crawling node fetches no history, which would stall its chains', async () => {
  assert.match(
    await simulate(['--from', '3400294', '--seeds', '1']),
    /^1 seeds.*crawl of application/s,
  );
});

test('a leader stays while all disks crawl and databases come and go', async () => {
  assert.match(await simulate(['--from', '20700014', '--seeds', '1']), /^1 seeds.*crawl of all/s);
});

test('a sick node declines the lead that a leader offers before it knows', async () => {
  assert.match(await simulate(['--from', '89001894', '--seeds', '1']), /^1 seeds from/);
});

test('data that a power failure has left in the log counts when a copy is placed', async () => {
  assert.match(await simulate(['--from', '42902319', '--seeds', '1']), /^1 seeds from/);
});

test('a database that spreads to all nodes keeps three voters while nodes leave', async () => {
  assert.match(await simulate(['--from', '81000107', '--seeds', '1']), /^1 seeds from/);
});

test('a run finds a deliberate bug', async () => {
  assert.match((await findBug('sleep: forgets the term', 3)) ?? '', /^seed \d+, /);
});

test('databases keep their copies on drained, full and unreliable nodes', async () => {
  assert.match(await simulate(['--crowded', '--from', '1', '--seeds', '5']), /^5 seeds from 1/);
});
