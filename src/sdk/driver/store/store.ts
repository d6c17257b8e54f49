import { tmpdir } from 'node:os';

import { TemporaryFile } from '../../../database/state/temporary-file.ts';
import type { Connection, Prepared } from '../../../sqlite/wasm/connection.ts';
import { OPEN } from '../../../sqlite/wasm/files.ts';
import { loadModule } from '../../../sqlite/wasm/module.ts';
import { Sqlite } from '../../../sqlite/wasm/sqlite.ts';
import type { Statement } from '../../../sqlite/wasm/statement.ts';
import { LocalFile } from './local-file.ts';

/** How an application opens a database. */
export interface StoreOptions {
  readonly readOnly: boolean;
  readonly mustExist: boolean;
  /** Whether a name that begins with `file:` is a URI. */
  readonly takesUri: boolean;
  /** How long a statement waits for a lock. */
  readonly timeoutMs: number;
}

let sqlite: Sqlite | undefined;

/**
 * An application's connection, wherever its pages are. Whatever may read or write pages must go
 * through these methods, which throw `SqliteError`.
 */
export class Store {
  readonly connection: Connection;

  /** Opens the database that `path` stands for. `:memory:` and '' are local. */
  constructor(path: string, options: StoreOptions) {
    sqlite ??= new Sqlite({
      module: loadModule(),
      heapBytesMax: 2 ** 31,
      clock: Date.now,
      timeZone: 'system',
      files: {
        open: (name, heap, flags) => {
          if (name === null || (flags & OPEN.database) === 0)
            return new TemporaryFile(heap, tmpdir());
          try {
            return new LocalFile(heap, name, flags);
          } catch {
            return null;
          }
        },
        exists: null,
        remove: () => {},
      },
    });
    this.connection = sqlite.open(path, options);
    this.connection.exec('PRAGMA page_size = 4096');
  }

  /** Opens or creates the ordinary file `path`, as the target of a backup. */
  static local(path: string): Store {
    return new Store(path, { readOnly: false, mustExist: false, takesUri: true, timeoutMs: 0 });
  }

  prepare(sql: string, from: number): Prepared {
    return this.connection.prepare(sql, from);
  }

  /** Advances to the next row. Returns false at the end. After an error, the statement is reset. */
  step(statement: Statement): boolean {
    return statement.step();
  }

  /** Ends an execution. That commits if the statement has written and has more rows. */
  reset(statement: Statement): void {
    statement.finish();
  }

  /** Makes a call into SQLite that is no statement, such as a step of a backup. */
  run<T>(call: () => T): T {
    return call();
  }

  /** Called before a session of SQLite is created, which takes the pre-update hook. */
  beforeSession(): void {}

  close(): void {
    this.connection.close();
  }
}
