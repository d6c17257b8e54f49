// What the main file has between a large commit in its WAL and the checkpoint, and what that costs.

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';

import { must } from '../../src/base/pure/assert.ts';
import { PAGE_BYTES, type VolumeLimits } from '../../src/volume/core/protocol.ts';
import { after, EMPTY_FOLDER, type FileCall, inodeAt } from './folder.ts';
import { SimulatedKernel } from './kernel.ts';
import { MemoryStore } from './memory-store.suite.ts';
import { Recording } from './recording.ts';
import { memoryScratch } from './scratch.ts';
import { insertOf, TABLE } from './sqlite-program.ts';
import { rowsIn } from './view.ts';

const ROWS = 40;
const FILL = `PRAGMA page_size = 4096; PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL;
  ${TABLE}; ${insertOf({ rows: ROWS, bytes: 3000 })}; PRAGMA wal_checkpoint(TRUNCATE)`;
const SHRINK = `DELETE FROM t WHERE rowid > ${ROWS / 2}; PRAGMA wal_checkpoint(TRUNCATE); VACUUM`;

function updateOf(first: number, last: number): string {
  return `UPDATE t SET v = randomblob(3000) WHERE rowid BETWEEN ${first} AND ${last}`;
}

/** Fills a database, and runs `sql` without a checkpoint. Each call is followed by a comparison. */
async function committed(t: TestContext, sql: string, given: Partial<VolumeLimits> = {}) {
  const store = new MemoryStore();
  const start = store.start(() => 0);
  const scratch = memoryScratch();
  const limits = { ...start.limits, queuedPages: 6, copiedPages: 6, ...given };
  const ports = { scratch, excluded: null, nowNs: () => 0n };
  const kernel = new SimulatedKernel(store, { ...start, limits }, ports);
  const recording = new Recording(EMPTY_FOLDER, null);
  const reader = recording.open('a.db');
  const takeCalls = (): FileCall[] => recording.calls.splice(0).map(({ call }) => call);
  const [fill = [], commit = []] = recording.withSqlite((open) => {
    const connection = open('a.db');
    const calls = [FILL, sql].map((text) => {
      connection.exec(text);
      return takeCalls();
    });
    connection.close();
    return calls;
  });
  let folder = EMPTY_FOLDER;
  const make = async (calls: readonly FileCall[]): Promise<void> => {
    for (const call of calls) {
      folder = after(folder, call);
      await kernel.call(call);
      const { content } = inodeAt(folder, reader);
      const read = { kind: 'read', handle: reader, position: 0, length: content.size } as const;
      assert.equal(Buffer.compare((await kernel.call(read)) as Uint8Array, content.read()), 0);
    }
  };
  await make(fill);
  const stored = t.mock.method(scratch, 'write').mock;
  await make(commit);
  const checkpoint = takeCalls();
  const writes = checkpoint.filter((call) => call.kind === 'write');
  return {
    store,
    make,
    checkpoint,
    writes,
    main: must(writes[0], () => 'The checkpoint writes nothing').handle,
    /** The WAL's pages are not aligned. */
    copiedPages: () =>
      new Set(
        stored.calls.flatMap(({ arguments: [, position, data] }) =>
          position % PAGE_BYTES === 0 && data.length === PAGE_BYTES ? position : [],
        ),
      ).size,
    expectStored: async () => {
      const next = store.start((queued) => queued);
      const found = await new SimulatedKernel(store, next, () => 0n).readAll();
      assert.equal(rowsIn(found, 'a.db'), rowsIn(folder, 'a.db'));
    },
  };
}

for (const [name, sql] of [
  ['an update', updateOf(1, ROWS)],
  ['VACUUM', SHRINK],
  ['VACUUM and new rows', `${SHRINK}; ${insertOf({ rows: 30, bytes: 3000 })}`],
] as const)
  test(`the old pages of ${name} are not copied, and are released at the checkpoint`, async (t) => {
    const { store, make, checkpoint, copiedPages, expectStored } = await committed(t, sql);
    assert.equal(store.kept.size, 1);
    await make(checkpoint.slice(0, checkpoint.findIndex(({ kind }) => kind === 'resize') + 1));
    assert.equal(store.kept.size, 0);
    // The deletion before `VACUUM` is a small commit.
    assert.ok(copiedPages() < 10, `${copiedPages()} pages were copied`);
    await expectStored();
  });

for (const rows of [10, 30])
  test(`of two large commits, the one with fewer pages is copied (first: ${rows})`, async (t) => {
    const sql = `${updateOf(1, rows)}; ${updateOf(rows + 1, ROWS)}`;
    const { make, checkpoint, copiedPages, expectStored } = await committed(t, sql);
    assert.ok(copiedPages() >= 10 && copiedPages() < 15, `${copiedPages()} pages were copied`);
    await make(checkpoint);
    await expectStored();
  });

test('a kept page can be overwritten, also in part, and be cut off in the middle', async (t) => {
  const { make, writes, main } = await committed(t, updateOf(1, ROWS));
  const other = new Uint8Array(PAGE_BYTES).fill(7);
  await make(
    writes.slice(1, 20).map((write, at) => {
      return at % 2 === 0
        ? { ...write, data: other }
        : { ...write, position: write.position + 9, data: other.subarray(0, 99) };
    }),
  );
  await make([
    { kind: 'resize', handle: main, size: 35 * PAGE_BYTES },
    { kind: 'resize', handle: main, size: 40 * PAGE_BYTES },
    { kind: 'resize', handle: main, size: 30 * PAGE_BYTES + 5 },
  ]);
});

test('a checkpoint that leaves the tail in the file leaves no version', async (t) => {
  const { store, make, checkpoint, expectStored } = await committed(t, SHRINK);
  await make(checkpoint.filter(({ kind }) => kind !== 'resize'));
  assert.equal(store.kept.size, 0);
  await expectStored();
});

test('the deletion of a WAL without a checkpoint brings the old pages back', async (t) => {
  const { store, make, expectStored } = await committed(t, SHRINK);
  await make([{ kind: 'remove', path: 'a.db-wal' }]);
  assert.equal(store.kept.size, 0);
  await expectStored();
});

test('the old pages outlast a commit that loads its database anew', async (t) => {
  const sql = `${updateOf(1, 10)}; ${updateOf(1, ROWS)}`;
  const { store, make, checkpoint, expectStored } = await committed(t, sql, { commitPages: 20 });
  assert.ok(store.seen.includes('reload'));
  await make(checkpoint);
  await expectStored();
});
