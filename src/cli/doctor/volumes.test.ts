import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Exposition } from '../../server/metrics/exposition.ts';
import { writeVolumeMetrics } from '../../server/metrics/volume-metrics.ts';
import { NO_VOLUME_SETTINGS } from '../../sqlite/request/volume-settings.ts';
import type { ResourceAmounts } from '../../volume/core/figures.ts';
import type { NodeVolumeReport } from '../../volume/service/reports.ts';
import { judgeHolders, judgeVolumes } from './volumes.ts';

function reportOf(volume: string, used: Partial<ResourceAmounts> | null): NodeVolumeReport {
  const limits = { bytes: 1000, inodes: 100, databases: 10, xattrBytes: 100 };
  const usage = { bytes: 0, inodes: 1, databases: 0, xattrBytes: 0, ...used };
  const backlog = { bytes: 0, transactions: 0, ageMs: 0 };
  const activity = { usage, backlog, term: 1, mountedMs: 0, calls: {}, waiting: {}, paths: [] };
  return {
    volume,
    ...NO_VOLUME_SETTINGS,
    kind: 'attached',
    state: 'held',
    holder: 'n1',
    databaseBytes: 0,
    node: 'n1',
    limits,
    oldestMs: null,
    activity: used && activity,
    room: null,
    damage: { lost: 0, repairs: 0 },
    commands: [],
  };
}

test('judgeVolumes() names the nearest limit of each volume that the node has mounted', () => {
  const uses = {
    a: { bytes: 799 },
    b: { bytes: 500, inodes: 80 },
    c: { bytes: 995 },
    d: { databases: 10 },
    e: null,
  };
  const out = new Exposition();
  writeVolumeMetrics(
    out,
    Object.entries(uses).map((one) => reportOf(...one)),
    [{ volume: 'e' }],
  );
  assert.deepEqual(
    judgeVolumes(out.text).map(({ level, message }) => `${level}: ${message}`),
    [
      'ok: The volume a is at 79 % of its limit on bytes',
      'warning: The volume b is at 80 % of its limit on files',
      'error: The volume c is at 99 % of its limit on bytes',
      'warning: The volume d is at 100 % of its limit on databases',
    ],
  );
  assert.deepEqual(out.text.match(/(?<=open_to_all)\S+ 1$/gm), ['{volume="e"} 1']);
});

test('judgeVolumes() reports full disks, and lost and repaired blobs', () => {
  const out = new Exposition();
  const trouble = { room: { bytes: 0, node: 'n2' }, damage: { lost: 1, repairs: 2 } };
  writeVolumeMetrics(out, [{ ...reportOf('a', null), ...trouble }], []);
  assert.deepEqual(
    judgeVolumes(out.text).map(({ level, message }) => `${level}: ${message}`),
    [
      'error: The disks have no room for the volume a',
      'error: 1 blob(s) of the volume a are damaged on all nodes',
      'warning: The node has repaired 2 part(s) of the volume a',
    ],
  );
});

function metricsOf(changes: Partial<NodeVolumeReport>): { metrics: string } {
  const out = new Exposition();
  writeVolumeMetrics(out, [{ ...reportOf('a', { bytes: 30 }), ...changes }], []);
  return { metrics: out.text };
}

test('judgeVolumes() counts databases towards the size limit', () => {
  const [finding] = judgeVolumes(metricsOf({ maxBytes: 100, databaseBytes: 55 }).metrics);
  assert.equal(finding?.level, 'warning');
  assert.equal(finding.message, 'The volume a is at 85 % of its limit on size');
});

test('judgeHolders() reports a lost holder once, and not on the word of an outdated node', () => {
  const lost = metricsOf({ state: 'lost', activity: null });
  const held = metricsOf({});
  assert.equal(judgeHolders([lost, lost, held]).length, 1);
  assert.deepEqual(judgeHolders([lost, held, held]), []);
  assert.deepEqual(judgeHolders([metricsOf({ state: 'free', activity: null })]), []);
});
