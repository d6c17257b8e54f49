/** A change stream and a client's replica, which follow the table `t` of one database. */

import { writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as pause } from 'node:timers/promises';

import { ByteReader, ByteWriter } from '../../src/base/pure/bytes.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';

const PULL_PAUSE_MS = 200;

/** Adds the `id` of each new row to `ids`, until `signal` is aborted. */
export async function followChanges(
  db: Quorlite,
  ids: unknown[],
  signal: AbortSignal,
): Promise<void> {
  for await (const { changes } of db.changes({ since: '0', signal }))
    for (const change of changes) if (change.op === 'insert') ids.push(change.after?.['id']);
}

/** A replica that speaks Turso's protocol with one node. */
export class PageReplica {
  syncs = 0;
  readonly failures: string[] = [];
  readonly #url: string;
  readonly #pages: Uint8Array[] = [];
  #revision = '';

  /** `url` is that of `/pull-updates`. */
  constructor(url: string) {
    this.#url = url;
  }

  /** Syncs again and again, until `signal` is aborted. */
  async follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.sync().catch((error: unknown) => this.failures.push(String(error)));
      await pause(PULL_PAUSE_MS);
    }
  }

  async sync(): Promise<void> {
    const body = new ByteWriter().u8(26).text(this.#revision).copy();
    const response = await fetch(this.#url, { method: 'POST', body });
    if (!response.ok) throw new Error(await response.text());
    const reader = new ByteReader(await response.bytes());
    this.#revision = new ByteReader(reader.blob(), 1).text();
    while (reader.left > 0) {
      const record = reader.blob();
      const number = record.subarray(1, 6).reduceRight((sum, byte) => sum * 128 + (byte & 127), 0);
      this.#pages[number] = record.subarray(-PAGE_BYTES);
    }
    this.syncs++;
  }

  /** Writes the pages to `file`, and returns the ids of its rows. */
  idsIn(file: string): unknown[] {
    writeFileSync(file, Buffer.concat(this.#pages));
    using database = new DatabaseSync(file);
    const rows = database.prepare('SELECT id FROM t ORDER BY id').all();
    return rows.map(({ id }) => id);
  }
}
