/**
 * Compares encoded data with the golden files in testdata/. If a golden file has to change, the
 * on-disk format has changed and needs a new version number.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { checksum } from '../../base/disk/crc.ts';
import { SECTOR_BYTES } from '../../base/disk/disk.ts';
import { decodeConfig } from '../raft/config-codec.ts';
import {
  writeChange,
  writeCheckpoint,
  writeDurableMark,
  writeEntries,
  writeFrames,
} from './encode.ts';
import { FrameWriter } from './frame-writer.ts';
import {
  applyMask,
  chooseMask,
  FRAME_COPIED,
  isBlankSector,
  readHeader,
  readPayload,
} from './frame.ts';
import { entriesFrom, markAt, writeOf } from './harness.suite.ts';
import type { Change } from './ledger.ts';
import { decodeSlot, encodeSlot, type Meta } from './meta.ts';
import { type Checkpoint, decodeCheckpoint, decodeCommitHints, decodeEntries } from './record.ts';
import { scanSegment } from './scan.ts';
import { decodeSegmentHeader, encodeSegmentHeader } from './segment.ts';

const PLACE = {
  salt: 0x12345678,
  offset: 4096,
  flushOffset: 4096,
  seq: 10,
  durableSeq: 9,
  chain: 0xabcdef01,
  last: true,
};

const CLUSTER = '00112233445566778899aabbccddeeff';

const CHECKPOINT: Checkpoint = {
  previousEnd: 9,
  previousSegment: 3,
  groups: [
    {
      group: 0,
      hardState: { term: 2, vote: 'b' },
      mark: null,
      commit: 4,
      last: 6,
      recovering: null,
    },
    {
      group: 300,
      hardState: { term: 7, vote: null },
      mark: markAt(20, 6),
      commit: 21,
      last: 22,
      recovering: 'entry 9 is missing',
    },
  ],
};

const FRAMES: { readonly [name: string]: (out: FrameWriter, changes: Change[]) => void } = {
  entries: (out, changes) =>
    writeEntries(out, { group: 1, entries: entriesFrom(5, 2, 3, 4), commit: 4, flags: 0 }, changes),
  'entries-copied': (out, changes) => {
    const entries = entriesFrom(5, 1, 3, 4);
    writeEntries(out, { group: 1, entries, commit: 0, flags: FRAME_COPIED }, changes);
  },
  'entries-none': (out, changes) => {
    const range = { first: 8, last: 7, bytes: 0, commit: 0 };
    writeChange(out, { kind: 'entries', group: 1, ...range }, changes);
  },
  'hard-state': (out, changes) =>
    writeFrames(out, 2, writeOf({ hardState: { term: 258, vote: 'node' }, commit: 3 }), changes),
  installed: (out, changes) =>
    writeChange(out, { kind: 'installed', group: 2, mark: markAt(300, 4) }, changes),
  compacted: (out, changes) =>
    writeChange(out, { kind: 'compacted', group: 2, mark: markAt(300, 4) }, changes),
  checkpoint: (out) => writeCheckpoint(out, CHECKPOINT),
  'durable-mark': (out) => writeDurableMark(out, [{ group: 1, commit: 300 }]),
  recovering: (out, changes) =>
    writeChange(out, { kind: 'recovering', group: 2, reason: 'why' }, changes),
  forgotten: (out, changes) => writeChange(out, { kind: 'forgotten', group: 2 }, changes),
};

/** Asserts that `bytes` match testdata/NAME.hex. Set QUORLITE_GOLDEN=write to update that file. */
function assertGolden(name: string, bytes: Uint8Array): void {
  const path = new URL(`./testdata/${name}.hex`, import.meta.url);
  const lines: string[] = [];
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  for (let at = 0; at < end; at += 16) {
    lines.push(Buffer.from(bytes.subarray(at, Math.min(at + 16, end))).toString('hex'));
  }
  const text = `${lines.join('\n')}\n`;
  if (process.env['QUORLITE_GOLDEN'] === 'write') fs.writeFileSync(path, text);
  assert.equal(text, fs.readFileSync(path, 'utf8'), name);
}

for (const [name, write] of Object.entries(FRAMES)) {
  test(`an encoded frame matches testdata/frame-${name}.hex`, () => {
    const out = new FrameWriter();
    write(out, []);
    const { bytes } = out.finish(PLACE);
    assert.equal(bytes.length % SECTOR_BYTES, 0);
    assertGolden(`frame-${name}`, bytes);
    const segment = new Uint8Array(8192);
    segment.set(bytes, 4096);
    const { pieces } = scanSegment(segment, PLACE.salt);
    assert.deepEqual(
      pieces.map((piece) => piece.kind === 'frame' && piece.frame.seq),
      [10, 11],
    );
  });
}

test('an encoded segment header and meta slot match their golden files', () => {
  const identity = { cluster: CLUSTER, node: 'node-1', incarnation: '0123456789abcdef' };
  const header = { seq: 258, bytes: 16777216, createdAt: 1_700_000_000_000, identity };
  const { block, salt } = encodeSegmentHeader(header);
  assertGolden('segment-header', block);
  assert.deepEqual(decodeSegmentHeader(block), { ...header, salt });
  const meta: Meta = {
    version: 7,
    identity,
    segment: 258,
    durableSeq: 70000,
    groups: [
      { group: 0, hardState: { term: 3, vote: 'node-1' } },
      { group: 300, hardState: { term: 1, vote: null } },
      { group: 301, hardState: { term: 9, vote: 'node-1' } },
    ],
    complete: true,
  };
  const blocks = encodeSlot(meta);
  assertGolden('meta-slot', Buffer.concat(blocks));
  assert.deepEqual(decodeSlot(blocks), { kind: 'valid', meta, blocks });
});

test('decodeSegmentHeader() and decodeSlot() report a newer format version', () => {
  const identity = { cluster: null, node: 'n', incarnation: '0123456789abcdef' };
  const [bytes] = encodeSlot({ version: 1, identity, segment: 0, durableSeq: 0, groups: [] });
  assert(bytes !== undefined);
  assert.deepEqual(decodeSlot([withVersion(bytes, 2)]), { kind: 'newer', format: 2 });
  const { block } = encodeSegmentHeader({ seq: 1, bytes: 8192, createdAt: 0, identity });
  assert.throws(() => decodeSegmentHeader(withVersion(block, 2)), { code: 'wrong-version' });
  assert.equal(decodeSlot([bytes.slice(1)]).kind, 'damaged');
  assert.equal(decodeSlot([new Uint8Array(4096)]).kind, 'empty');
});

/** Returns a copy of `block` with the given format version and a recomputed checksum. */
function withVersion(block: Uint8Array, version: number): Uint8Array {
  const changed = block.slice();
  const view = new DataView(changed.buffer);
  view.setUint32(8, version, true);
  view.setUint32(changed.length - 4, checksum(changed.subarray(0, -4)), true);
  return changed;
}

/** A slot with more groups than one block holds. */
const MANY = {
  version: 1,
  identity: { cluster: CLUSTER, node: 'node-1', incarnation: '0123456789abcdef' },
  segment: 1,
  durableSeq: 1,
  groups: Array.from({ length: 800 }, (_unused, group) => ({
    group,
    hardState: { term: 100_000 + group, vote: `node-${group % 5}` },
  })),
};

test('a meta slot of two blocks matches its golden file', () => {
  const blocks = encodeSlot(MANY);
  assertGolden('meta-slot-two-blocks', Buffer.concat(blocks));
  const meta = { ...MANY, complete: true };
  assert.deepEqual(decodeSlot(blocks), { kind: 'valid', meta, blocks });
  assert.equal(decodeSlot(blocks.slice(0, 1)).kind, 'damaged');
  assert.equal(decodeSlot(blocks.slice(1)).kind, 'damaged');
});

test('decodeSlot() reads a slot in which release 0.2 has omitted groups', () => {
  const path = new URL('./testdata/meta-slot-omitted.hex', import.meta.url);
  const text = fs.readFileSync(path, 'utf8');
  const slot = decodeSlot([Buffer.from(text.replaceAll('\n', ''), 'hex')]);
  assert(slot.kind === 'valid' && !slot.meta.complete);
  assert(slot.meta.groups.length > 600);
  assert.deepEqual(slot.meta.groups, MANY.groups.slice(0, slot.meta.groups.length));
});

test('a sealed flush group has no blank sector, ends with filler, and can be decoded', async () => {
  const payload = fc.array(fc.constantFrom(0, 1, 255), { maxLength: 6 });
  const runs = fc.array(fc.tuple(payload, fc.nat(3)), { minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.property(runs, (list) => {
      const out = new FrameWriter();
      const entries = list.map(([bytes, sectors], at) => {
        const data = new Uint8Array(bytes.length + sectors * 700);
        data.set(bytes);
        return { index: at + 1, term: 1, kind: 'normal' as const, data };
      });
      writeEntries(out, { group: 1, entries, commit: 0, flags: 0 }, []);
      const { bytes } = out.finish(PLACE);
      for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
        assert.equal(isBlankSector(bytes, at), false);
      }
      assert.deepEqual(
        [...bytes.subarray(-8)],
        Array.from({ length: 8 }, () => 0x5a),
      );
      const segment = new Uint8Array(4096 + bytes.length);
      segment.set(bytes, 4096);
      const frame = readHeader(segment, 4096, PLACE.salt);
      assert(frame !== null);
      assert.deepEqual(decodeEntries(readPayload(segment, frame), frame).entries, entries);
    }),
    { numRuns: 200 },
  );
});

test('chooseMask() finds a mask that turns no sector into zeros', () => {
  const bytes = new Uint8Array(SECTOR_BYTES * 4);
  applyMask(bytes, SECTOR_BYTES, SECTOR_BYTES * 2, 1);
  applyMask(bytes, SECTOR_BYTES * 2, SECTOR_BYTES * 3, 2);
  assert.equal(chooseMask(bytes, 0, bytes.length), 3);
  assert.equal(chooseMask(bytes, 8, SECTOR_BYTES), 0);
});

test('decodeCheckpoint() and decodeCommitHints() return what was written', () => {
  const out = new FrameWriter();
  writeCheckpoint(out, CHECKPOINT);
  writeDurableMark(out, [{ group: 4, commit: 1000 }]);
  const segment = new Uint8Array(8192);
  segment.set(out.finish(PLACE).bytes, 4096);
  const [checkpoint, mark] = scanSegment(segment, PLACE.salt).pieces;
  assert(checkpoint?.kind === 'frame' && mark?.kind === 'frame');
  assert.deepEqual(
    decodeCheckpoint(readPayload(segment, checkpoint.frame), decodeConfig),
    CHECKPOINT,
  );
  const hints = decodeCommitHints(readPayload(segment, mark.frame));
  assert.deepEqual(hints, [{ group: 4, commit: 1000 }]);
});
