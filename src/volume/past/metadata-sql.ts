/** Runs statements on a rebuilt state of a metadata database. */

import { assert, must } from '../../base/pure/assert.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import type { Row } from '../../cluster/catalog/records.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { TYPE } from '../../sqlite/result/row-source.ts';
import type { Heap, VirtualFile } from '../../sqlite/wasm/files.ts';
import { MemoryFiles } from '../../sqlite/wasm/memory-files.ts';
import { loadModule } from '../../sqlite/wasm/module.ts';
import { Sqlite } from '../../sqlite/wasm/sqlite.ts';
import type { Statement } from '../../sqlite/wasm/statement.ts';

const HEAP_BYTES = 33_554_432;

const NAME = 'folder';

/** A state of a metadata database. */
export type MetadataPages = Pick<PageFile, 'pageCount' | 'view' | 'write'>;

/** Runs a statement. Returns the first value of its first row as a text, or null without a row. */
export type RunStatement = (...change: Change) => string | null;

/** Calls `use` with a connection to `pages`. Each statement commits by itself. */
export function withMetadataSql<T>(pages: MetadataPages, use: (run: RunStatement) => T): T {
  using sql = new MetadataSql(pages);
  return use(sql.run);
}

/** A connection to a state. Its caller can pause between two rows. */
export class MetadataSql implements Disposable {
  readonly #connection: ReturnType<Sqlite['open']>;

  constructor(pages: MetadataPages) {
    const others = new MemoryFiles();
    const sqlite = new Sqlite({
      module: loadModule(),
      heapBytesMax: HEAP_BYTES,
      clock: () => 0,
      files: {
        exists: null,
        remove: (name) => others.remove(name),
        open: (name, heap) => (name === NAME ? fileOf(pages, heap) : others.open(name, heap)),
      },
    });
    this.#connection = sqlite.open(NAME, { readOnly: false });
  }

  readonly run: RunStatement = (...change) => {
    const [first = null] = this.rows(...change);
    return first;
  };

  /** Yields the first value of each row as a text. */
  *rows(...query: Change): Generator<string> {
    for (const statement of this.#steps(query)) yield statement.text(0, 'utf8');
  }

  /** Returns all rows, as `VolumeGroup.select` does. */
  select(...query: Change): Row[] {
    return Array.from(this.#steps(query), (statement) =>
      Object.fromEntries(statement.columns.map(({ name }, at) => [name, valueAt(statement, at)])),
    );
  }

  *#steps([sql, ...values]: Change): Generator<Statement> {
    const statement = must(this.#connection.prepare(sql).statement, () => 'The statement is empty');
    try {
      statement.bind(values);
      while (statement.step()) yield statement;
    } finally {
      statement.finalize();
    }
  }

  [Symbol.dispose](): void {
    this.#connection.close();
  }
}

function valueAt(statement: Statement, column: number): unknown {
  const type = statement.typeOf(column);
  if (type === TYPE.null) return null;
  if (type === TYPE.text) return statement.text(column, 'utf8');
  if (type === TYPE.blob) {
    statement.locate(column);
    return Buffer.copyBytesFrom(statement.bytes, statement.start, statement.length);
  }
  const number = statement.real(column);
  return type === TYPE.integer && !Number.isSafeInteger(number) ? statement.bigint(column) : number;
}

function fileOf(pages: MetadataPages, heap: Heap): VirtualFile {
  return {
    read: (to, length, offset) => {
      const page = Math.floor(offset / PAGE_BYTES) + 1;
      if (page > pages.pageCount) return 0;
      const start = offset % PAGE_BYTES;
      return pages.view(page).copy(heap.bytes, to, start, start + length);
    },
    write: (from, length, offset) => {
      assert(length === PAGE_BYTES, () => `SQLite has written ${length} bytes at ${offset}`);
      pages.write(offset / PAGE_BYTES + 1, heap.bytes.subarray(from, from + length));
    },
    truncate: (size) => {
      pages.pageCount = size / PAGE_BYTES;
    },
    size: () => pages.pageCount * PAGE_BYTES,
    lock: () => true,
    pragma: () => null,
    // The file is temporary, and has one user.
    sync: () => {},
    unlock: () => {},
    committed: () => {},
    close: () => {},
  };
}
