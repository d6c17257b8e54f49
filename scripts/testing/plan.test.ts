import assert from 'node:assert/strict';
import { test } from 'node:test';

import { planTests } from './plan.ts';

const FILES = [
  'bench/write.test.ts',
  'scripts/tidy.test.ts',
  'sim/disk.test.ts',
  'sim/nodes.long.test.ts',
  'src/raft/raft.test.ts',
  'src/raft/raft.ts',
  'src/replication/journal/disk.suite.ts',
  'test/cluster/kill.test.ts',
  'test/fault/power.test.ts',
  'test/releases/upgrade.long.test.ts',
  'test/services/django.test.ts',
];

const list = (path: string): string[] =>
  FILES.filter((file) => file === path || file.startsWith(`${path}/`));

test('planTests() separates units from integration tests', () => {
  assert.deepEqual(planTests([], list), {
    simulated: [['sim/disk.test.ts'], []],
    units: [['src/raft/raft.test.ts'], ['scripts/tidy.test.ts']],
    integration: ['test/cluster/kill.test.ts'],
    flags: [],
  });
});

test('planTests() keeps to the paths it is given and passes flags on', () => {
  const plan = planTests(['./src/raft/', '--test-only', 'src', 'nowhere'], list);
  assert.deepEqual(plan, {
    simulated: [[], []],
    units: [['src/raft/raft.test.ts'], []],
    integration: [],
    flags: ['--test-only'],
  });
});

test('planTests() with --long selects the tests that npm test leaves out', () => {
  assert.deepEqual(planTests(['--long'], list), {
    simulated: [['sim/nodes.long.test.ts'], []],
    units: [[], []],
    integration: ['test/releases/upgrade.long.test.ts', 'test/fault/power.test.ts'],
    flags: [],
  });
});

test('planTests() includes a long test when a path contains it', () => {
  const { integration } = planTests(['test/releases'], list);
  assert.deepEqual(integration, ['test/releases/upgrade.long.test.ts']);
});

test('planTests() with --ci leaves out the slowest files', () => {
  const files = ['test/fault/full-disk.test.ts', 'test/fault/kill.test.ts'];
  const { integration, flags } = planTests(['--ci', 'test'], () => files);
  assert.deepEqual([integration, flags], [['test/fault/kill.test.ts'], []]);
});

test('planTests() includes the tests of services only when a path names them', () => {
  assert.equal(planTests(['test'], list).integration.length, 3);
  const { integration } = planTests(['test/services'], list);
  assert.deepEqual(integration, ['test/services/django.test.ts']);
});
