import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { encodeEntry, packBody } from '../state/entry.ts';
import { encodeEntries } from './block.ts';
import { sealOf } from './past.ts';
import { HistoryStore } from './store.ts';

test('sealOf() finds a seal behind which a restart has written earlier entries again', () => {
  const [disk, clock] = [new MemoryDisk(), new ManualClock()];
  disk.makeDirectory('/data');
  const place = { disk, clock, path: '/data/history' };
  const store = new HistoryStore({ ...place, logger: silentLogger, bytesMax: 2 ** 30 });
  const point = { clockMs: 1, digest: '0'.repeat(32), settings: 0 };
  const seal = { revision: 1, epoch: 0, isSealed: true, limits: DEFAULT_SETTINGS };
  const fields = { ...point, base: point.digest, begins: true, ends: true, holds: false };
  for (const index of [1, 2, 1]) {
    const header = { ...fields, replies: [], rows: null, newHeader: index === 2 ? seal : null };
    const data = encodeEntry(header, packBody(new Uint8Array(index === 2 ? 0 : 9)));
    const [from, to] = [index - 1, index].map((at) => ({ ...point, index: at }));
    store.append(7, encodeEntries(from ?? assert.fail(), to ?? assert.fail(), [{ index, data }]));
  }
  assert.deepEqual([sealOf(store, 7, 1)?.index, sealOf(store, 7, 2)], [2, null]);
});
