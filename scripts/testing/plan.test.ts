import assert from 'node:assert/strict';
import { test } from 'node:test';

import { jobsOf, planTests } from './plan.ts';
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

test('planTests() separates units from integration tests', () => {
  assert.deepEqual(planTests([], list, 2), {
    simulated: [['sim/disk.test.ts'], []],
    units: [['scripts/tidy.test.ts'], ['src/raft/raft.test.ts']],
    integration: ['test/cluster/kill.test.ts'],
    flags: [],
  });
});

test('planTests() keeps to the paths it is given and passes flags on', () => {
  const plan = planTests(['./src/raft/', '--test-only', 'src'], list, 2);
  assert.deepEqual(plan, {
    simulated: [[], []],
    units: [['src/raft/raft.test.ts'], []],
    integration: [],
    flags: ['--test-only'],
  });
});

test('planTests() with --long selects the tests that npm test leaves out', () => {
  assert.deepEqual(planTests(['--long'], list, 2), {
    simulated: [['sim/nodes.test.ts'], [], []],
    units: [[], []],
    integration: ['test/releases/upgrade.test.ts', 'test/fault/power.test.ts'],
    flags: [],
  });
});

test('planTests() includes a long test when a path contains it', () => {
  const { integration } = planTests(['test/releases'], list, 2);
  assert.deepEqual(integration, ['test/releases/upgrade.test.ts']);
});

test('planTests() refuses a path without tests', () => {
  assert.throws(() => planTests(['src', 'nowhere'], list, 2), /no \*.test.ts at nowhere/);
});

test('planTests() includes the tests of services only when a path names them', () => {
  assert.equal(planTests(['test'], list, 2).integration.length, 3);
  const { integration } = planTests(['test/services'], list, 2);
  assert.deepEqual(integration, ['test/services/django.test.ts']);
});

test('jobsOf() has each file once, and long integration tests before quick ones', () => {
  const jobs = jobsOf(planTests(['src', 'test', 'test/fault'], list, 2));
  assert.deepEqual(
    jobs.map(({ kind, files }) => `${kind} ${files.join()}`),
    [
      'units src/raft/raft.test.ts',
      'integration test/releases/upgrade.test.ts',
      'integration test/fault/power.test.ts',
      'integration test/cluster/kill.test.ts',
    ],
  );
});

test('planTests() deals the unit tests out to all processes', () => {
  const files = Array.from('abcde', (path): TestFile => ({ path, tier: 'quick' }));
  assert.deepEqual(planTests([], () => files, 4).units, [['a', 'e'], ['b'], ['c'], ['d']]);
});
