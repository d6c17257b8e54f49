import assert from 'node:assert/strict';
import { test } from 'node:test';

import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { planRestore } from './restore-plan.ts';
import type { RestorePlan } from './restore-rows.ts';

/** Plans an undo after `restores`, each a list of volumes, newest first. */
function planUndo(volumes: string[], restores: string[][]): Promise<RestorePlan> {
  const records = ['db', 'files', 'mail'].map((volume) => ({ settings: { volume } }));
  const named = new Map(
    records.map((record) => [metadataDatabaseOf(record.settings.volume), { record }]),
  );
  const catalog = { attached: new Map(records.entries()), volumeTenures: new Map() };
  const rows = restores.map((names) => ({
    phase: 'done',
    plan: '{}',
    outcome: JSON.stringify({ volumes: names.map((volume) => ({ volume, replaced: 1 })) }),
  }));
  const parts = { agent: { named, catalog }, table: { select: () => Promise.resolve(rows) } };
  return planRestore(parts as unknown as Parts, {
    token: 'undo',
    volumes,
    at: null,
    isForced: false,
  });
}

test('an undo names only the volumes whose own undo takes back the same restore', async () => {
  const all = ['db', 'files', 'mail'];
  assert.deepEqual((await planUndo(['db'], [all])).leftOut, ['files', 'mail']);
  assert.deepEqual((await planUndo(['files'], [['db'], all])).leftOut, ['mail']);
  assert.deepEqual((await planUndo(['files', 'mail'], [['db'], all])).leftOut, []);
});
