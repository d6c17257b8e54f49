import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { finished } from '../../base/disk/task.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import {
  checkPages,
  clock as diskClock,
  DIRECTORY,
  openState,
  RecordedVersions,
  save,
  someImages,
  stateDisk,
} from '../../sqlite/pages/state.suite.ts';
import { DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { encodeEntry, packBody } from '../state/entry.ts';
import { encodeEntries } from './block.ts';
import { Pace } from './pace.ts';
import { openRetired, presentOf, sealOf } from './past.ts';
import { HistoryStore } from './store.ts';

test('sealOf() finds a seal behind which a restart has written earlier entries again', async () => {
  const [disk, clock] = [new MemoryDisk(), new ManualClock()];
  disk.makeDirectory('/data');
  const place = { disk, clock, path: '/data/history' };
  const store = new HistoryStore({
    ...place,
    logger: silentLogger,
    bytesMax: null,
    temporaryPath: null,
  });
  const point = { clockMs: 1, digest: '0'.repeat(32), settings: 0 };
  const seal = { revision: 1, epoch: 0, isSealed: true, limits: DEFAULT_SETTINGS };
  const fields = { ...point, base: point.digest, begins: true, ends: true, holds: false };
  for (const index of [1, 2, 1]) {
    const header = { ...fields, replies: [], rows: null, newHeader: index === 2 ? seal : null };
    const data = encodeEntry(header, packBody(new Uint8Array(index === 2 ? 0 : 9)));
    const [from, to] = [index - 1, index].map((at) => ({ ...point, index: at }));
    store.append(7, encodeEntries(from ?? assert.fail(), to ?? assert.fail(), [{ index, data }]));
  }
  const source = { store, group: 7, pace: new Pace(place.clock, null) };
  assert.deepEqual([(await sealOf(source, 1))?.index, await sealOf(source, 2)], [2, null]);
});

test('presentOf() accepts a checkpoint that is at the seal or behind it', () => {
  const store = { blocks: () => [] } as unknown as HistoryStore;
  const mark = { index: 5, digest: new Uint8Array(16), metadata: new Uint8Array(9) };
  const saved = { mark, pageCount: 0, sum: 0 } as unknown as MainFile;
  const startFor = (index: number) =>
    presentOf({ store, group: 7, saved, end: { index, digest: '' } })?.index;
  assert.deepEqual([4, 5, 6].map(startFor), [5, 5, undefined]);
});

test('openRetired() gives a whole state wherever a removal interrupts a checkpoint', async () => {
  const [disk, versions] = [stateDisk(), new RecordedVersions(someImages(1, 5, 300))];
  const main = openState(disk);
  const forks: MemoryDisk[] = [];
  disk.fault = () => {
    forks.push(disk.fork());
    return null;
  };
  for (const version of [1, 2, 3, 4]) save(main, versions, version);
  const found = new Set<number>();
  for (const fork of forks) {
    const place = { disk: fork, clock: new ManualClock(), path: '/data/history' };
    const store = new HistoryStore({
      ...place,
      logger: silentLogger,
      bytesMax: null,
      temporaryPath: null,
    });
    const point = { index: 0, clockMs: 1, digest: '0'.repeat(32), settings: 0 };
    store.append(7, encodeEntries(point, { ...point, index: 1 }, []));
    void finished(store.retire(7, DIRECTORY));
    const opened = Promise.all([openRetired(store, 7), openRetired(store, 7)]);
    for (let turn = 0; turn < 50; turn++) {
      diskClock.drain();
      place.clock.advance(0);
    }
    for (const saved of await opened) found.add(checkPages(saved as unknown as MainFile, versions));
  }
  assert.deepEqual([...found], [0, 1, 2, 3, 4]);
});
