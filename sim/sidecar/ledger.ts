// Checks that no acknowledged write is lost without a record. It uses nothing of the sidecar but
// its conflict table.
//
// Each value that an application writes is a token, which occurs once in a run. Comparing a file
// before and after a statement shows which tokens the statement wrote, and which it saw and
// removed.

import assert from 'node:assert/strict';

import { CONFLICTS } from '../../src/programs/sidecar/file/layout.ts';
import { quoted } from '../../src/sqlite/text/quote.ts';
import type { Site } from './site.ts';

const TOKEN = /^v\d+$/;

/** The tokens of one run. */
export class Ledger {
  /** The statement that wrote each token. */
  readonly #written = new Map<string, string>();
  readonly #removed = new Set<string>();
  #serial = 0;

  /** Returns a new token, as an SQL literal. */
  token(): string {
    return `'v${++this.#serial}'`;
  }

  /** Executes `sql` as the application of `site`. */
  write(site: Site, sql: string): void {
    const before = tokensOf(site);
    site.app.exec(sql);
    const after = tokensOf(site);
    for (const token of after)
      if (!before.has(token)) this.#written.set(token, `${site.node}: ${sql}`);
    for (const token of before) if (!after.has(token)) this.#removed.add(token);
  }

  /**
   * Asserts that each token is in the final state, was removed by a write that saw it, or is in a
   * conflict table. A token that a write has removed must not be back in one of `strict`. Returns
   * the number of tokens that are only in conflict tables.
   */
  check(sites: readonly [Site, ...Site[]], strict: readonly string[]): number {
    const final = tokensOf(sites[0]);
    const saved = new Set(sites.flatMap(savedBy));
    const gone = [...this.#written].filter(
      ([token]) => !final.has(token) && !this.#removed.has(token),
    );
    for (const [token, sql] of gone)
      assert.ok(saved.has(token), `${token} is lost without a record. It was written by ${sql}`);
    for (const token of strict.flatMap((table) => tokensIn(sites[0], table)))
      assert.ok(!this.#removed.has(token), `${token} is back, although a write has removed it`);
    return gone.length;
  }
}

/** Returns the tokens in a site's tables. */
export function tokensOf(site: Site): ReadonlySet<string> {
  const tables = `SELECT name FROM sqlite_schema
    WHERE type = 'table' AND name NOT GLOB '__marmot__*' AND name NOT GLOB 'sqlite_*'`;
  return new Set(site.rows(tables).flatMap(([table]) => tokensIn(site, String(table))));
}

function tokensIn(site: Site, table: string): string[] {
  return site
    .rows(`SELECT * FROM ${quoted(table)}`)
    .flat()
    .map(String)
    .filter((one) => TOKEN.test(one));
}

/** Returns the values in a site's conflicts. */
export function savedBy(site: Site): string[] {
  return site
    .rows(`SELECT row, columns, saved_in FROM ${CONFLICTS}`)
    .flatMap(([row, columns, table]) => {
      if (typeof table === 'string') return tokensIn(site, table);
      const values = JSON.parse(String(row)) as Record<string, unknown>;
      const names = (JSON.parse(String(columns)) as string[] | null) ?? Object.keys(values);
      return names.map((name) => String(values[name]));
    });
}
