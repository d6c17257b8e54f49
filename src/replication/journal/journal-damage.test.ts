// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import {
  describeGroup,
  entriesFrom,
  markAt,
  ModelGroup,
  openTestJournal,
  type Opened,
  TestClock,
  testDisk,
  writeOf,
} from './harness.suite.ts';
import { decodeSlot, META_BLOCK_BYTES } from './meta.ts';
import { decodeSegmentHeader, SEGMENT_BYTES_MIN, SEGMENT_HEADER_BYTES } from './segment.ts';

type Models = Map<GroupId, ModelGroup>;

/** Builds a journal that spans several segment files and holds the logs of three Raft groups. */
function smallJournal(close: boolean): { readonly disk: MemoryDisk; readonly models: Models } {
  const clock = new TestClock();
  const disk = testDisk(clock);
  const models: Models = new Map();
  const { journal } = openTestJournal(disk, clock);
  const write = (group: GroupId, parts: Parameters<typeof writeOf>[0]): void => {
    const model = models.get(group) ?? new ModelGroup();
    models.set(group, model);
    model.apply(writeOf(parts));
    journal.append(group, writeOf(parts), () => {});
    journal.flush();
    clock.drain();
  };
  write(0, { hardState: { term: 1, vote: 'a' } });
  write(1, { hardState: { term: 2, vote: 'b' }, entries: entriesFrom(1, 3, 2) });
  write(0, { entries: entriesFrom(1, 4), commit: 1 });
  write(7, { hardState: { term: 5, vote: null }, installed: markAt(9, 4) });
  write(1, { hardState: { term: 3, vote: 'c' }, entries: entriesFrom(3, 3, 3, 700) });
  write(0, { compacted: markAt(2), commit: 3 });
  write(7, { entries: entriesFrom(10, 2, 5, 900), commit: 10 });
  write(1, { entries: entriesFrom(6, 2, 3, 100), commit: 5 });
  write(0, { entries: entriesFrom(5, 1, 1, 1600), commit: 4 });
  if (close) journal.close();
  else disk.kill();
  return { disk, models };
}

/** Opens the journal on `disk`. Returns null if opening fails with a QuorliteError. */
function reopen(disk: MemoryDisk): Opened | null {
  try {
    return openTestJournal(disk, new TestClock(), { spares: 0 });
  } catch (error) {
    assert(error instanceof QuorliteError, String(error));
    assert.match(error.message, /^Cannot /);
    return null;
  }
}

/**
 * Asserts that each Raft group either has all its acknowledged entries, or is marked as
 * `recovering`, which means that the loss was detected.
 */
function assertNothingSilentlyLost(opened: Opened, models: Models, what: string): void {
  for (const [group, model] of models) {
    const found = opened.groups.get(group);
    if (found === undefined) {
      assert.notEqual(opened.report.unknownGroups, null, `${what}: group ${group} is gone`);
      continue;
    }
    assert(
      found.hardState.term >= model.hardState.term,
      `${what}: the term of group ${group} went backwards`,
    );
    if (found.recovering !== null) continue;
    assert.equal(describeGroup(found), describeGroup(model), `${what}: group ${group}`);
  }
}

/**
 * Asserts that each Raft group has at least the entries expected by `models`, unless the group is
 * marked as `recovering`, which means that the loss was detected.
 */
function assertNoneMissing(opened: Opened, models: Models, what: string): void {
  for (const [group, model] of models) {
    const found = opened.groups.get(group);
    if (found === undefined) {
      assert.notEqual(opened.report.unknownGroups, null, `${what}: group ${group} is gone`);
      continue;
    }
    assert(
      found.hardState.term >= model.hardState.term,
      `${what}: the term of group ${group} went backwards`,
    );
    if (found.recovering !== null) continue;
    const { last } = model;
    const entries = found.entries.filter(({ index }) => index <= last);
    const text = describeGroup({ ...found, entries });
    assert.equal(text, describeGroup(model), `${what}: group ${group}`);
  }
}

function filesOf(disk: MemoryDisk): { readonly path: string; readonly bytes: Uint8Array }[] {
  return disk.paths().map((path) => ({ path, bytes: disk.readAll(path) }));
}

/** Returns the length of a segment without its trailing zeros. */
function usedBytes(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

test('Journal.open() restores all acknowledged writes', () => {
  for (const close of [true, false]) {
    const { disk, models } = smallJournal(close);
    const opened = reopen(disk);
    assert(opened !== null);
    assert.deepEqual(opened.report.findings, []);
    assert(opened.report.segments >= 3, `${opened.report.segments} segments`);
    for (const [group, model] of models) {
      const found = opened.groups.get(group);
      assert.equal(found?.recovering, null);
      assert.equal(found && describeGroup(found), describeGroup(model));
    }
  }
});

/** Size of a segment after its header, including unused space. */
const FRAME_BYTES = SEGMENT_BYTES_MIN - SEGMENT_HEADER_BYTES;

/** A journal of two segments and a meta file, small enough to damage each byte in turn. */
interface TinyJournal {
  readonly disk: MemoryDisk;
  /** The state of each group after all acknowledged writes. */
  readonly models: Models;
  /**
   * The state of each group, counting only writes that the journal's files prove were synced. Each
   * write records that the previous one was synced. If the process was killed, the last write has
   * no such record and is not counted.
   */
  readonly proven: Models;
}

/** Builds a journal with every kind of record, then closes it or kills the process. */
function tinyJournal(close: boolean): TinyJournal {
  const clock = new TestClock();
  const disk = testDisk(clock);
  const models: Models = new Map();
  let proven: Models = new Map();
  const { journal } = openTestJournal(disk, clock, { spares: 0 });
  const write = (parts: readonly (readonly [GroupId, Parameters<typeof writeOf>[0]])[]): void => {
    proven = new Map([...models].map(([group, model]) => [group, model.copy()]));
    for (const [group, fields] of parts) {
      const model = models.get(group) ?? new ModelGroup();
      models.set(group, model);
      model.apply(writeOf(fields));
      journal.append(group, writeOf(fields), () => {});
    }
    journal.flush();
  };
  write([
    [0, { hardState: { term: 1, vote: 'a' }, entries: entriesFrom(1, 3) }],
    [1, { hardState: { term: 2, vote: 'b' }, entries: entriesFrom(1, 3, 2) }],
  ]);
  write([[7, { hardState: { term: 5, vote: null }, installed: markAt(9, 4) }]]);
  // In group 1, overwrite entry 3 with entries of a later term. In group 0, compact the log.
  write([
    [1, { hardState: { term: 3, vote: 'c' }, entries: entriesFrom(3, 2, 3, 500) }],
    [0, { compacted: markAt(2), commit: 2 }],
  ]);
  // This write does not fit in the first segment file, so the journal starts a second one.
  write([[7, { entries: entriesFrom(10, 2, 5, 600), commit: 10 }]]);
  write([[0, { entries: entriesFrom(4, 1), commit: 3 }]]);
  if (close) journal.close();
  else disk.kill();
  return { disk, models, proven: close ? models : proven };
}

for (const close of [true, false]) {
  const state = close ? 'closed' : 'killed';

  test(`L2: a flipped byte in a ${state} journal never loses data silently`, () => {
    const { disk, models } = tinyJournal(close);
    const verdicts = new Set<string>();
    let opens = 0;
    for (const { path, bytes } of filesOf(disk)) {
      for (let at = 0; at < bytes.length; at++) {
        if (canSkip(path, bytes, at)) continue;
        const copy = disk.fork();
        copy.flip(path, at, 1 << (at % 8));
        const opened = reopen(copy);
        opens++;
        if (opened === null) {
          verdicts.add('refuse');
          continue;
        }
        for (const { verdict } of opened.report.findings) verdicts.add(verdict);
        assertNothingSilentlyLost(opened, models, `${path} byte ${at}`);
      }
    }
    assert(opens > 2 * FRAME_BYTES, `only ${opens} damaged journals were tested`);
    const seen = [...verdicts].sort();
    assert.deepEqual(seen, ['ambiguous', 'corrupt', 'harmless', 'refuse', 'torn']);
  });

  test(`L2: a truncated file in a ${state} journal never loses data silently`, () => {
    const { disk, models } = tinyJournal(close);
    for (const { path, bytes } of filesOf(disk)) {
      for (let at = 0; at < bytes.length; at++) {
        // Segment headers and the meta file are mostly zero padding. Truncating the file anywhere
        // in the padding has the same effect, so skip most of those offsets.
        const isPadding = at >= 16 && bytes.subarray(at - 16, at + 16).every((byte) => byte === 0);
        if (isPadding && canSkip(path, bytes, at)) continue;
        const copy = disk.fork();
        copy.replace(path, bytes.subarray(0, at));
        const opened = reopen(copy);
        if (opened !== null) assertNothingSilentlyLost(opened, models, `${path} cut at ${at}`);
      }
    }
  });

  // If the process was killed, zeroing its last write looks like a crash before that write was
  // synced, so recovery cannot detect the loss. It must detect the loss of any earlier write.
  test(`L2: zeroing the end of a ${state} journal silently loses at most one flush`, () => {
    const { disk, proven } = tinyJournal(close);
    for (const { path, bytes } of filesOf(disk)) {
      for (let at = 0; at < usedBytes(bytes); at++) {
        // Skip a byte that is already zero. Zeroing the file from here to its end gives the same
        // result as zeroing it from the next byte.
        if (bytes[at] === 0) continue;
        const copy = disk.fork();
        copy.replace(path, bytes.slice().fill(0, at));
        const opened = reopen(copy);
        if (opened !== null) assertNoneMissing(opened, proven, `${path} zero from ${at}`);
      }
    }
  });
}

/**
 * Whether a test may skip damaging the byte at offset `at`. Running recovery for each byte is slow,
 * so in segment headers and the meta file only every 97th byte is damaged. The next two tests cover
 * every byte of those areas without running recovery.
 */
function canSkip(path: string, bytes: Uint8Array, at: number): boolean {
  if (at % 97 === 0) return false;
  return bytes.length === 2 * META_BLOCK_BYTES && path === '/data/meta'
    ? true
    : at < SEGMENT_HEADER_BYTES;
}

test('L2: every flipped byte in a segment header is detected', () => {
  const { disk } = tinyJournal(true);
  for (const { path, bytes } of filesOf(disk)) {
    if (!path.endsWith('.seg')) continue;
    assert.notEqual(decodeSegmentHeader(bytes), null);
    for (let at = 0; at < SEGMENT_HEADER_BYTES; at++) {
      for (const mask of [1 << (at % 8), 255]) {
        bytes[at] = (bytes[at] ?? 0) ^ mask;
        assert.equal(decodeSegmentHeader(bytes), null, `${path} byte ${at}`);
        bytes[at] = (bytes[at] ?? 0) ^ mask;
      }
    }
  }
});

test('L2: every flipped byte in a meta slot is detected', () => {
  const { disk } = tinyJournal(true);
  const bytes = disk.readAll('/data/meta');
  for (const from of [0, META_BLOCK_BYTES]) {
    const slot = bytes.subarray(from, from + META_BLOCK_BYTES);
    assert.equal(decodeSlot([slot]).kind, 'valid');
    for (let at = 0; at < slot.length; at++) {
      for (const mask of [1 << (at % 8), 255]) {
        slot[at] = (slot[at] ?? 0) ^ mask;
        assert.equal(decodeSlot([slot]).kind, 'damaged', `copy at ${from}, byte ${at}`);
        slot[at] = (slot[at] ?? 0) ^ mask;
      }
    }
  }
});

test('L2: a missing segment or meta file never loses data silently', () => {
  const { disk, models } = smallJournal(true);
  for (const { path } of filesOf(disk)) {
    const copy = disk.fork();
    copy.remove(path);
    const opened = reopen(copy);
    if (opened !== null) assertNothingSilentlyLost(opened, models, `${path} removed`);
  }
});

test('L2: a damaged group stays in recovering mode after a second restart', () => {
  const { disk, models } = smallJournal(false);
  for (const { path, bytes } of filesOf(disk)) {
    for (let at = SEGMENT_HEADER_BYTES + 3; at < usedBytes(bytes); at += 61) {
      const copy = disk.fork();
      copy.flip(path, at, 16);
      const first = reopen(copy);
      if (first === null) continue;
      copy.kill();
      const second = reopen(copy);
      if (second === null) continue;
      assertNothingSilentlyLost(second, models, `${path} byte ${at}, second start`);
      for (const [group, { recovering }] of first.groups) {
        if (recovering === null) continue;
        assert.notEqual(second.groups.get(group)?.recovering, null, `${path} ${at} ${group}`);
      }
    }
  }
});

test('L1: the node starts after losing any subset of sectors of the last flush group', () => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  const { journal } = openTestJournal(disk, clock, { segmentBytes: 16384 });
  const before = new ModelGroup();
  const acknowledged = writeOf({
    hardState: { term: 1, vote: 'a' },
    entries: entriesFrom(1, 3),
  });
  before.apply(acknowledged);
  journal.append(1, acknowledged, () => {});
  journal.flush();
  // Simulate a crash during a sync, so that the data is written but not durable.
  disk.fault = ({ operation }) => (operation === 'sync' ? 'disk' : null);
  const sectors = new Set<number>();
  const image = disk.readAll('/data/journal/0000000000000001.seg');
  journal.append(1, writeOf({ entries: entriesFrom(4, 4, 1, 300) }), () => assert.fail());
  journal.append(2, writeOf({ hardState: { term: 9, vote: 'b' } }), () => assert.fail());
  journal.append(1, writeOf({ entries: entriesFrom(8, 2, 1, 400) }), () => assert.fail());
  journal.flush();
  disk.fault = null;
  const full = disk.readAll('/data/journal/0000000000000001.seg');
  for (let at = 0; at < full.length; at += 512) {
    if (!Buffer.from(full.subarray(at, at + 512)).equals(image.subarray(at, at + 512))) {
      sectors.add(at);
    }
  }
  assert(sectors.size >= 4 && sectors.size <= 8, `${sectors.size} sectors`);
  const verdicts = new Set<string>();
  for (let subset = 1; subset < 1 << sectors.size; subset++) {
    const copy = disk.fork();
    const bytes = full.slice();
    for (const [bit, at] of [...sectors].entries()) {
      if ((subset & (1 << bit)) !== 0) bytes.fill(0, at, at + 512);
    }
    copy.replace('/data/journal/0000000000000001.seg', bytes);
    const opened = openTestJournal(copy, new TestClock(), { spares: 0 });
    for (const { verdict } of opened.report.findings) verdicts.add(verdict);
    const found = opened.groups.get(1);
    assert.equal(found?.recovering, null, `subset ${subset}`);
    const kept = found.entries.slice(0, before.entries.length);
    assert.equal(
      describeGroup({ ...found, entries: kept }),
      describeGroup(before),
      `subset ${subset}`,
    );
  }
  assert.deepEqual([...verdicts], ['torn']);
});
