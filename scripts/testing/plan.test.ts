import assert from 'node:assert/strict';
import { test } from 'node:test';

import { jobsOf, testsAt } from './plan.ts';
import type { TestFile } from './tiers.ts';

const FILES: readonly TestFile[] = [
  { path: 'scripts/tidy.test.ts', tier: 'quick' },
  { path: 'sim/disk.test.ts', tier: 'quick' },
  { path: 'sim/nodes.test.ts', tier: 'long' },
  { path: 'src/raft/raft.test.ts', tier: 'quick' },
  { path: 'test/cluster/kill.test.ts', tier: 'quick' },
  { path: 'test/releases/upgrade.test.ts', tier: 'long' },
  { path: 'test/fault/power.test.ts', tier: 'long' },
  { path: 'test/services/django.test.ts', tier: 'service' },
];

const list = (root: string): TestFile[] => FILES.filter(({ path }) => path.startsWith(root));

const pathsAt = (...paths: string[]) => testsAt(paths, list).map(({ path }) => path);

test('testsAt() keeps to the paths it is given, and has each file once', () => {
  assert.deepEqual(pathsAt('./src/raft/', 'src'), ['src/raft/raft.test.ts']);
});

test('testsAt() includes a long test when a path contains it', () => {
  assert.deepEqual(pathsAt('test/releases'), ['test/releases/upgrade.test.ts']);
});

test('testsAt() refuses a path without tests', () => {
  assert.throws(() => pathsAt('src', 'nowhere'), /no \*.test.ts at nowhere/);
});

test('testsAt() includes the tests of services only when a path names them', () => {
  assert.equal(pathsAt('test').length, 3);
  assert.deepEqual(pathsAt('test/services'), ['test/services/django.test.ts']);
});

test('jobsOf() lets quick units share a process, and starts the slowest other files first', () => {
  const times = new Map([
    ['test/fault/power.test.ts', 50],
    ['test/releases/upgrade.test.ts', 20],
  ]);
  assert.deepEqual(
    jobsOf(testsAt(['.'], list), 1, times).map(({ kind, files }) => `${kind} ${files.join()}`),
    [
      'units scripts/tidy.test.ts,src/raft/raft.test.ts',
      'simulated sim/disk.test.ts',
      'integration test/fault/power.test.ts',
      'integration test/releases/upgrade.test.ts',
      'simulated sim/nodes.test.ts',
      'integration test/cluster/kill.test.ts',
    ],
  );
});

test('jobsOf() deals the unit tests out to all processes', () => {
  const units = Array.from('abcde', (path): TestFile => ({ path, tier: 'quick' }));
  const shares = jobsOf(units, 4, new Map()).map(({ files }) => files);
  assert.deepEqual(shares, [['a', 'e'], ['b'], ['c'], ['d']]);
});
