/** The SQLite of a simulated application. It works on a whole image of the database. */

import type { FileEntry, LocalFiles } from '../../src/application/supervisor/local-files.ts';
import { must } from '../../src/base/pure/assert.ts';
import { ByteWriter, equalBytes } from '../../src/base/pure/bytes.ts';
import { textFrom } from '../../src/sqlite/execute/schema.ts';
import { PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import type { PagePart } from '../../src/sqlite/request/page-change.ts';
import { MemoryFiles } from '../../src/sqlite/wasm/memory-files.ts';
import { loadModule } from '../../src/sqlite/wasm/module.ts';
import { Sqlite } from '../../src/sqlite/wasm/sqlite.ts';

/** The table of both databases. */
export const WRITES_TABLE = 'CREATE TABLE IF NOT EXISTS writes (row, padding)';

/** The database whose file one machine has, and the table that only this file has. */
export const MOVED_IN = { database: 'app1', table: 'from_the_file' } as const;

const files = new MemoryFiles();
let sqlite: Sqlite | undefined;

/** Runs `sql` on a copy of `image`. Returns the new image, and the rows that it has. */
export function runOn(image: Uint8Array, sql: string): { image: Uint8Array; rows: number[] } {
  const random = (into: Uint8Array): void => void into.fill(1);
  sqlite ??= new Sqlite({
    module: loadModule(),
    heapBytesMax: 2 ** 26,
    files,
    clock: () => 0,
    random,
  });
  files.write('image', image);
  const connection = sqlite.open('image', { readOnly: false });
  try {
    connection.exec(`PRAGMA page_size = ${PAGE_BYTES}; ${WRITES_TABLE}; ${sql}`);
    const rows = textFrom(connection, 'SELECT json_group_array(row ORDER BY rowid) FROM writes');
    return { image: files.read('image').slice(), rows: JSON.parse(rows) as number[] };
  } finally {
    connection.close();
  }
}

/** Returns the commit that leads from one image to another, with `size` pages in each part. */
export function partsOf(before: Uint8Array, after: Uint8Array, size: number): PagePart[] {
  const pageOf = (image: Uint8Array, page: number): Uint8Array =>
    image.subarray((page - 1) * PAGE_BYTES, page * PAGE_BYTES);
  const all = Array.from({ length: after.length / PAGE_BYTES }, (_, at) => at + 1);
  const changed = all.filter((page) => !equalBytes(pageOf(before, page), pageOf(after, page)));
  const groups = [...Map.groupBy(changed, (_, at) => Math.floor(at / size)).values()];
  return groups.map((group, at) => {
    const writer = new ByteWriter();
    for (const page of group) writer.u32(page).raw(pageOf(after, page));
    return { pages: writer.view(), rows: null, isLast: at === groups.length - 1 };
  });
}

/** The application's files on one machine. It changes `entries` as it would change a disk. */
export interface SimulatedFiles extends LocalFiles {
  readonly entries: Map<string, FileEntry>;
}

/** Returns the files of a new machine. */
export function filesOf(hasFile: boolean): SimulatedFiles {
  const path = `${MOVED_IN.database}.db`;
  const entries = new Map<string, FileEntry>(
    hasFile ? [[path, { kind: 'sqlite', stamp: '1' }]] : [],
  );
  const list = (): Promise<string[]> =>
    Promise.resolve(entries.get(path)?.kind === 'sqlite' ? [path] : []);
  const written = new Map<string, readonly Uint8Array[]>();
  return {
    entries,
    names: new Map(),
    isExcluded: () => false,
    shorten: (asked) => asked,
    locate: (asked) => asked,
    entryAt: (asked) => Promise.resolve(entries.get(asked) ?? { kind: 'missing' }),
    filesIn: list,
    inventory: list,
    hashOf: () => Promise.resolve('hash'),
    write: async (asked, pieces) => {
      const instances: Uint8Array[] = [];
      for await (const piece of pieces) instances.push(Uint8Array.from(piece));
      written.set(asked, instances);
      entries.set(asked, { kind: 'sqlite', stamp: '1' });
    },
    mark: (asked, { database, cluster }) =>
      void entries.set(asked, { kind: 'placeholder', database, cluster }),
    unmark: (asked) => void entries.delete(asked),
    read: async function* read(asked) {
      if (asked !== path) return yield* must(written.get(asked), () => `${asked} is missing`);
      yield await Promise.resolve(
        runOn(new Uint8Array(), `CREATE TABLE ${MOVED_IN.table} (a)`).image,
      );
    },
  };
}
