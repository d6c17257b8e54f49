import { createReadStream } from 'node:fs';

import type { ChainView } from '../base/chain-policy.ts';
import { messageOf, QuorliteError } from '../base/errors.ts';
import type { DatabaseSettings } from '../command/database-settings.ts';

/** A database of the cluster. */
export interface DatabaseInfo {
  readonly name: string;
  /** With another name or content it gets another one. */
  readonly id: number;
  readonly settings: DatabaseSettings;
  /** Its nodes, if it is on a chain. */
  readonly chain?: ChainView;
}

/** Where a SQLite file comes from: its path, or its bytes. */
export type DatabaseSource = string | AsyncIterable<Uint8Array>;

/**
 * The databases of the cluster, by name. `main` is always there. A name has 1 to 64 letters,
 * digits, and `_`, `-` or `.`.
 */
export interface Databases {
  /**
   * All of them, in the order of their names.
   *
   * @example
   * const names = (await db.databases.list()).map(({ name }) => name);
   */
  list(): Promise<readonly DatabaseInfo[]>;

  /**
   * Makes an empty one.
   *
   * @throws {QuorliteError} `name-taken`, or `invalid-request` when the name cannot be used
   *
   * @example
   * await db.databases.create('library');
   * await db.database('library').execute`CREATE TABLE book (title TEXT)`;
   * await db.databases.create('prices', { protocol: 'chain' });
   */
  create(name: string, settings?: Partial<DatabaseSettings>): Promise<void>;

  /**
   * Changes some of its settings, from the next request on, on every node. To change `protocol`,
   * it copies the database, as `rename` does.
   *
   * @throws {QuorliteError} `unknown-database`, or `invalid-request` when it cannot be set so
   *
   * @example
   * await db.databases.create('small');
   * await db.databases.configure('small', { maxBytes: 1_000_000 });
   */
  configure(name: string, change: Partial<DatabaseSettings>): Promise<void>;

  /**
   * Gives one another name. Its content stays, but who uses the old name is refused from now on. It
   * takes as long as `fork`.
   *
   * @throws {QuorliteError} `unknown-database`, `name-taken`, and others
   *
   * @example
   * await db.databases.rename('shop', 'shop-2026');
   */
  rename(name: string, to: string): Promise<void>;

  /**
   * Makes another database with the content that one has now. What is written to one of them later
   * is not in the other.
   *
   * @throws {QuorliteError} `unknown-database`, `name-taken`, and others
   *
   * @example
   * await db.databases.fork('main', 'experiment');
   * await db.database('experiment').execute`DELETE FROM city`;
   */
  fork(name: string, to: string): Promise<void>;

  /**
   * Puts a SQLite file in the place of a database, or makes one of it. Until all of it is there and
   * checked, the old content is used.
   *
   * @throws {QuorliteError} `invalid-request` when it is no such file, or damaged; `disk` when it
   *   cannot be read
   *
   * @example
   * await db.backup(`${folder}/monday.db`);
   * await db.databases.load('monday', `${folder}/monday.db`);
   */
  load(name: string, source: DatabaseSource): Promise<void>;

  /**
   * Removes one with all of its data.
   *
   * @throws {QuorliteError} `unknown-database`, and others
   *
   * @example
   * await db.databases.drop('shop');
   */
  drop(name: string): Promise<void>;
}

/** The bytes of `source`. @throws {QuorliteError} `disk` when they cannot be read */
export async function* piecesOf(source: DatabaseSource): AsyncGenerator<Uint8Array> {
  try {
    yield* typeof source === 'string' ? createReadStream(source) : source;
  } catch (cause) {
    const text = `Cannot read what is to be loaded: ${messageOf(cause)}`;
    throw new QuorliteError('disk', text, { cause });
  }
}
