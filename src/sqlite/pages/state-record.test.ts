/** Tests the exact bytes of `main.state`. If they change, the format needs a new version number. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runTask } from '../../base/disk/task.ts';
import { encodeText } from '../../base/pure/bytes.ts';
import { PAGE_BYTES } from './base-file.ts';
import { toDisk } from './first-page.ts';
import { PageSums } from './page-sums.ts';
import { PieceWriter } from './piece-writer.ts';
import { readState, type StoredState, writeState } from './state-record.ts';
import { clock, DIRECTORY, settle, stateDisk } from './state.suite.ts';

const PATH = `${DIRECTORY}/main.state`;

const GOLDEN = [
  '01efcdab 02efcdab', // Checksums of two pages.
  '6e6f7465', // Metadata.
  '5a97546c', // Checksum.
  '04000000 05000000 01000000', // Length of the metadata, index.
  '000102030405060708090a0b0c0d0e0f',
  '02000000 07000000 04030201 08070605 0101 0010', // Pages, stamp, bytes of page 1, page size.
  '00 00 0100 71756f726c737461', // No cipher, no compression, version, magic number.
];

/** Returns the checksums and metadata of a sample database with two pages. */
function someState(): StoredState {
  const sums = new PageSums();
  sums.set(1, 0xabcdef01);
  sums.set(2, 0xabcdef02);
  sums.pageCount = 2;
  const page = new Uint8Array(PAGE_BYTES);
  page.set([1, 1], 18);
  page.set([1, 2, 3, 4], 24);
  page.set([5, 6, 7, 8], 92);
  sums.firstPage = toDisk(page, 7);
  const digest = Uint8Array.from({ length: 16 }, (_, at) => at);
  return { mark: { index: 2 ** 32 + 5, digest, metadata: encodeText('note') }, sums };
}

function write(state: StoredState): Uint8Array {
  const disk = stateDisk();
  const file = disk.open(PATH, 'create');
  const writer = new PieceWriter(file, clock);
  settle((done) => runTask(writeState(writer, state), { cancelled: false }, done));
  settle((done) => runTask(writer.finish(), { cancelled: false }, done));
  return disk.readAll(PATH);
}

function read(bytes: Uint8Array): StoredState {
  const disk = stateDisk();
  disk.replace(PATH, bytes);
  const file = disk.open(PATH, 'existing');
  const task = readState(file, clock, { hasPages: false });
  return settle((done) => runTask(task, { cancelled: false }, done));
}

test('writeState() writes the bytes of version 1, and readState() understands them', () => {
  const state = someState();
  const bytes = write(state);
  assert.equal(Buffer.from(bytes).toString('hex'), GOLDEN.join('').replaceAll(' ', ''));
  const found = read(bytes);
  assert.deepEqual(found.mark, state.mark);
  assert.deepEqual(found.sums.firstPage, state.sums.firstPage);
  assert.deepEqual(
    [1, 2, 3].map((page) => found.sums.get(page)),
    [0xabcdef01, 0xabcdef02, 0],
  );
});

test('readState() rejects a state that a newer release wrote', () => {
  const bytes = write(someState());
  assert.throws(() => read(bytes.with(bytes.length - 10, 3)), {
    code: 'wrong-version',
    message: /version 3/,
  });
});

test('writeState() and readState() take checksums and metadata of any length', () => {
  const { mark, sums } = someState();
  for (const pageCount of [0, 1, 1023, 1024, 1025, 70_000]) {
    sums.pageCount = pageCount;
    const metadata = new Uint8Array(pageCount).fill(7);
    const found = read(write({ mark: { ...mark, metadata }, sums }));
    assert.deepEqual([found.sums.pageCount, found.mark.metadata], [pageCount, metadata]);
  }
});
