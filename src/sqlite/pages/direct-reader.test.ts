import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checksum } from '../../base/disk/crc.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import { GrowingHeap } from '../wasm/heap.ts';
import { PAGE_BYTES } from './base-file.ts';
import { DirectAccess } from './direct-access.ts';
import { DirectReader } from './direct-reader.ts';
import { PageCache } from './page-cache.ts';
import { RecentCommits } from './recent-commits.ts';
import { clock, factsOf, openState, settle, stateDisk, temporaryDirectory } from './state.suite.ts';
import { PageVersions } from './versions.ts';

const PAGES = 1100;
const PAGE_COUNT_AT = 28;

type Bug = 'ignores commits' | 'ignores the stamp' | null;

/** Returns a page with `value`. All pages have the same checksum, so it reveals no stale one. */
function pageWith(value: number): Buffer {
  const page = Buffer.alloc(PAGE_BYTES);
  page.writeUInt32BE(value, PAGE_COUNT_AT);
  page.writeUInt32LE(checksum(page.subarray(0, -4)), PAGE_BYTES - 4);
  return page;
}

/** A database after its first checkpoint. `values` is its model, by page number. */
function setUp() {
  const disk = stateDisk();
  const main = openState(disk);
  main.useCache(new PageCache({ bytes: 2 ** 22, fileBytesMin: 0 }));
  const spill = { spillPath: `${temporaryDirectory()}/spill`, spillBytesMax: 2 ** 30 };
  const versions = new PageVersions({
    ...spill,
    base: main.cached,
    committed: 0,
    memoryBytes: 2 ** 20,
  });
  const heap = new GrowingHeap(2 ** 23);
  const writer = versions.openWriter(heap);
  const values: number[] = [];
  const commit = (pageCount: number, changed: readonly number[]): void => {
    const version = versions.committed + 1;
    const pages = new Set([1, ...changed.filter((page) => page <= pageCount)]);
    for (let page = versions.pageCount + 1; page <= pageCount; page++) pages.add(page);
    for (const page of pages) {
      values[page] = page === 1 ? pageCount : version * 10_000 + page;
      heap.bytes.set(pageWith(values[page]));
      writer.write(0, PAGE_BYTES, (page - 1) * PAGE_BYTES);
    }
    writer.truncate(pageCount * PAGE_BYTES);
    if (versions.finish().length > 0) versions.finished(version);
    versions.commit(version);
  };
  commit(PAGES, []);
  settle((done) => main.checkpoint(versions, factsOf(1), done));
  return { disk, main, versions, values, commit, access: new DirectAccess(main, versions) };
}

/** Reads between commits and the steps of checkpoints. Returns the part that came from the file. */
function simulate(seed: number, bug: Bug): number {
  const random = new Sfc32(seed);
  const { disk, main, versions, values, commit, access } = setUp();
  const somePage = (): number => 1000 + below(random, 100);
  let snapshot = { pin: versions.pin(), values: [...values] };
  const reader = new DirectReader({
    block: (number) => access.block(snapshot.pin, number),
    open: (path) => {
      const file = disk.open(path, 'existing');
      const header = Buffer.alloc(100);
      file.read(header, 0);
      const read = (into: Uint8Array, position: number): number =>
        bug === 'ignores the stamp' && into.length === 4
          ? header.copy(into, 0, position)
          : file.read(into, position);
      return { read, close: () => file.close() };
    },
  });
  const counts = { reads: 0, direct: 0, checkpoints: 0 };
  const bytes = Buffer.alloc(PAGE_BYTES);
  const check = (page: number): void => {
    const expected = snapshot.values[page];
    versions.readPage(page, snapshot.pin.version, bytes, 0);
    assert.equal(bytes.readUInt32BE(PAGE_COUNT_AT), expected, 'a wrong page from the node');
    counts.reads++;
    if (!reader.read(page, bytes.fill(0))) return;
    assert.equal(bytes.readUInt32BE(PAGE_COUNT_AT), expected, 'a wrong page from the file');
    counts.direct++;
  };
  let isSaving = false;
  const onSaved = ({ error }: { readonly error: unknown }): void => {
    assert.equal(error, null);
    isSaving = false;
    counts.checkpoints++;
  };
  while (counts.checkpoints < 30) {
    const draw = below(random, 1000);
    // So many changes make the checkpoint replace the file.
    if (draw < 2)
      commit(
        PAGES,
        Array.from({ length: 600 }, (_, at) => PAGES - at),
      );
    else if (draw < 150) commit(PAGES - below(random, 10), [somePage(), somePage()]);
    else if (draw < 220) {
      snapshot.pin.release();
      snapshot = { pin: versions.pin(), values: [...values] };
      const stale = access.moveTo(snapshot.pin);
      if (bug !== 'ignores commits' || stale === 'all') reader.forget(stale);
    } else if (draw < 250 && !isSaving) {
      isSaving = true;
      main.checkpoint(versions, factsOf(1), onSaved);
    } else if (draw < 700) clock.step();
    const first = somePage();
    for (let page = first; page <= Math.min(first + 4, snapshot.pin.pageCount); page++) check(page);
  }
  return counts.direct / counts.reads;
}

test("DirectReader gives the snapshot's pages while commits and checkpoints go on", () => {
  assert.equal(checksum(pageWith(1)), checksum(pageWith(2)));
  for (let seed = 1; seed <= Number(process.env['DIRECT_SEEDS'] ?? 2); seed++)
    assert(simulate(seed, null) > 0.5);
});

for (const bug of ['ignores commits', 'ignores the stamp'] as const)
  test(`the simulation finds a DirectReader that ${bug}`, () => {
    assert.throws(() => simulate(1, bug), /a wrong page from the file/);
  });

test('DirectReader refuses a damaged page', () => {
  const { disk, main, versions, access } = setUp();
  const open = (path: string) => disk.open(path, 'existing');
  const reader = new DirectReader({ open, block: (at) => access.block(versions.pin(), at) });
  open(main.share.path).write(Uint8Array.of(1), 50 * PAGE_BYTES - 100);
  const found = [49, 50, 51].map((page) => reader.read(page, new Uint8Array(PAGE_BYTES)));
  assert.deepEqual(found, [true, false, true]);
});

test('DirectReader tries only once to open a file that it may not read', (t) => {
  const { versions, access } = setUp();
  const open = t.mock.fn(() => {
    throw new Error('EACCES');
  });
  const reader = new DirectReader({ open, block: (at) => access.block(versions.pin(), at) });
  for (const page of [2, 3, PAGES]) assert(!reader.read(page, new Uint8Array(PAGE_BYTES)));
  assert.equal(open.mock.callCount(), 1);
});

test('RecentCommits.changedAfter() returns null for commits that it does not know', () => {
  const recent = new RecentCommits(10);
  assert.equal(recent.changedAfter(9), null);
  recent.add(
    11,
    Array.from({ length: 4096 }, (_, at) => at + 1),
  );
  assert.equal(recent.changedAfter(10)?.length, 4096);
  recent.add(13, [7]);
  assert.deepEqual(
    [10, 11, 13].map((version) => recent.changedAfter(version)),
    [null, [7], []],
  );
});
