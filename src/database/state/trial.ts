import type { ConnectionWork, Limits } from '../../sqlite/execute/work.ts';
import type { BaseFile } from '../../sqlite/pages/base-file.ts';
import { PageReader } from '../../sqlite/pages/page-reader.ts';
import { READER_SETTINGS } from '../../sqlite/pages/settings.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import { LazyRunner } from './lazy-runner.ts';
import { ROLLBACK } from './long-work.ts';
import { cacheLimit } from './open-connections.ts';
import { sizeLimit } from './settings.ts';
import type { SharedSqlite } from './shared-sqlite.ts';

const END: ConnectionWork = { ...ROLLBACK, mode: 'write' };

/** Options of `Trial`. */
export interface TrialOptions {
  readonly versions: PageVersions;
  readonly base: BaseFile;
  readonly sqlite: SharedSqlite;
  readonly now: () => number;
}

/**
 * A transaction on committed data that is always rolled back. Its changes stay in the cache of its
 * connection; an attempt to write a page fails.
 */
export class Trial {
  readonly runner: LazyRunner;
  readonly #reader: PageReader;
  #isOpen = false;

  constructor({ versions, base, sqlite, now }: TrialOptions) {
    this.#reader = new PageReader(versions.share, versions.readers.add(), base);
    this.runner = new LazyRunner({
      now,
      connections: sqlite.connectionsTo((heap) => this.#reader.open(heap, true), {
        readOnly: false,
      }),
      pragmas: () =>
        `${READER_SETTINGS.text} PRAGMA journal_mode = memory; ${cacheLimit()}${sizeLimit(0)}`,
      recorder: () => null,
      version: () => this.#reader.version,
    });
  }

  /** Whether `runner` still has the transaction that followed `begin`. */
  get isOpen(): boolean {
    return this.#isOpen && this.runner.isOpen;
  }

  /** Keeps the data that is committed now for `runner`, until `end`. */
  begin(): void {
    this.#isOpen = true;
    this.#reader.begin();
  }

  end(limits: Limits): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    try {
      if (this.runner.isOpen && this.runner.run(END, limits, 0).kind !== 'done')
        this.runner.close();
    } catch {
      // The runner has closed its connection, which ends the transaction too.
    }
    this.#reader.end();
  }

  close(): void {
    this.runner.close();
    this.#reader.close();
  }
}
