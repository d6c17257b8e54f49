import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import type { HardState } from '../raft/entry.ts';
import { IDENTITY, openTestJournal, TestClock, testDisk, writeOf } from './harness.suite.ts';
import { MetaFile } from './meta.ts';

const PATH = '/data/meta';

/** Saves and syncs `count` groups that all have `hardState`. */
function save(file: MetaFile, count: number, hardState: HardState): void {
  for (let group = 0; group < 5000; group++) file.set(group, group < count ? hardState : null);
  file.save({ identity: IDENTITY, segment: 1, durableSeq: 1 });
  file.sync();
}

/** Returns the number of groups and their distinct states. */
function contentOf(disk: MemoryDisk): string {
  const { groups } = MetaFile.open(disk, PATH, IDENTITY).meta;
  const states = new Set(groups.map(({ hardState: { term, vote } }) => `${term} ${vote}`));
  return `${groups.length}: ${[...states].join()}`;
}

test('the votes of 5000 groups survive the loss of the end of the journal', () => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  const options = { segmentBytes: 1024 * 1024, spares: 0 };
  const { journal } = openTestJournal(disk, clock, options);
  const vote = (hardState: HardState): void => {
    for (let group = 0; group < 5000; group++)
      journal.append(group, writeOf({ hardState }), () => {});
    journal.flush();
  };
  const segment = '/data/journal/0000000000000001.seg';
  vote({ term: 1, vote: 'b' });
  const before = disk.readAll(segment);
  vote({ term: 2, vote: 'c' });
  disk.kill();
  disk.replace(segment, before);
  const found = [...openTestJournal(disk, clock, options).groups.values()];
  const kept = found.filter(({ hardState }) => hardState.term === 2 && hardState.vote === 'c');
  assert.equal(kept.length, 5000);
});

test('MetaFile.open() never mixes the blocks of interrupted writes', () => {
  for (let kept = 0; kept < 8; kept++) {
    const disk = testDisk(new TestClock());
    save(MetaFile.create(disk, PATH, IDENTITY), 2000, { term: 1, vote: 'a' });
    // Two writes of the same version, of which a power failure keeps complementary blocks.
    for (const [vote, blocks] of [
      ['b', kept],
      ['c', ~kept],
    ] as const) {
      const file = MetaFile.open(disk, PATH, IDENTITY);
      disk.fault = ({ operation }) => (operation === 'sync' ? 'killed' : null);
      assert.throws(() => save(file, 2500, { term: 2, vote }));
      disk.fault = null;
      disk.crash((what) => what.kind === 'sector' && ((blocks >> (what.offset >> 13)) & 1) === 0);
      assert.match(contentOf(disk), /^(2000: 1 a|2500: 2 [bc])$/);
    }
  }
});

test('MetaFile.open() uses the other slot if any block of the newest one is damaged', () => {
  const disk = testDisk(new TestClock());
  const file = MetaFile.create(disk, PATH, IDENTITY);
  for (const term of [1, 2]) save(file, 2500, { term, vote: 'a' });
  for (const block of [1, 3, 5]) {
    const copy = disk.fork();
    copy.flip(PATH, block * 4096 + 100, 1);
    assert.equal(contentOf(copy), '2500: 1 a');
    copy.flip(PATH, (block - 1) * 4096 + 100, 1);
    assert.throws(() => contentOf(copy), { code: 'corrupt' });
  }
  save(file, 3, { term: 3, vote: 'a' });
  assert.equal(contentOf(disk), '3: 3 a');
});

test('MetaFile.save() needs no disk space for higher terms', () => {
  const disk = testDisk(new TestClock());
  const file = MetaFile.create(disk, PATH, IDENTITY);
  save(file, 5000, { term: 1, vote: null });
  disk.capacityBytes = 0;
  for (const vote of ['a', 'b']) save(file, 5000, { term: 2 ** 32 - 1, vote });
  assert.equal(contentOf(disk), '5000: 4294967295 b');
});
