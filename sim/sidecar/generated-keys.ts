// Checks the manual's promise for AUTOINCREMENT keys, on the table `auto`: no two nodes generate
// the same key. The one exception follows a rebuild, if the largest key is from another node
// that has received no row for a minute. The ledger checks that the losing row is then saved.
//
// The model overestimates the exception. It sees only the rows that a site receives in this table,
// and only when the site inserts. It cannot tell when a sidecar has seen a rebuild.

import assert from 'node:assert/strict';

import { CONFLICTS } from '../../src/programs/sidecar/file/layout.ts';
import type { Site } from './site.ts';

const ALONE_MS = 60_000;

/** The rows that a node may insert into a table that it has just rebuilt. */
const ROWS_AFTER_REBUILD = 1024;

interface Insert {
  readonly site: Site;
  readonly key: number;
  readonly atMs: number;
  /** The number of other nodes' rows that the table had. */
  readonly foreignRows: number;
  /** The site has received a row since this time. */
  readonly receivedSinceMs: number;
}

/** The keys that the sites have generated in one run. */
export class GeneratedKeys {
  readonly #inserts: Insert[] = [];
  /** The largest key at each rebuild to which the exception applies. */
  readonly #exposed: { readonly site: Site; readonly key: number }[] = [];

  /** Notes that a site has just inserted a row. */
  onInsert(site: Site): void {
    const foreignRows = Number(site.rows(`SELECT count(*) FROM auto WHERE site != '${site.node}'`));
    const start = { atMs: 0, foreignRows: 0, receivedSinceMs: -Infinity };
    const previous = this.#inserts.findLast((one) => one.site === site) ?? start;
    const hasReceived = foreignRows > previous.foreignRows;
    this.#inserts.push({
      site,
      key: largestKey(site),
      atMs: site.nowMs,
      foreignRows,
      receivedSinceMs: hasReceived ? previous.atMs : previous.receivedSinceMs,
    });
  }

  /** Notes that a site rebuilds the table. */
  onRebuild(site: Site): void {
    const key = largestKey(site);
    const foreign = this.#inserts.find((one) => one.key === key && one.site !== site);
    if (foreign !== undefined && site.nowMs - foreign.receivedSinceMs >= ALONE_MS)
      this.#exposed.push({ site, key });
  }

  /** Checks files that have converged. */
  check(sites: readonly [Site, ...Site[]]): void {
    const byKey = Map.groupBy(this.#inserts, ({ key }) => key);
    const [first] = sites;
    assert.deepEqual(first.rows('SELECT count(*) FROM auto'), [[byKey.size]]);
    const sql = `SELECT row ->> 'id' FROM ${CONFLICTS} WHERE table_name = 'auto'`;
    const conflicts = new Set(sites.flatMap((site) => site.rows(sql).flat()));
    for (const [key, inserts] of byKey) {
      const owner = String(first.rows(`SELECT site FROM auto WHERE id = ${key}`));
      const nodes = inserts.map(({ site }) => site.node);
      assert.ok(nodes.includes(owner), `The row with the key ${key} is lost`);
      const promised = inserts.filter((one) => !this.#isExposed(one));
      assert.ok(promised.length <= 1, `${nodes.join(' and ')} have generated the key ${key}`);
      if (inserts.length > 1) conflicts.delete(key);
    }
    assert.deepEqual([...conflicts], [], 'A key that one node has generated has a conflict');
  }

  #isExposed({ site, key }: Insert): boolean {
    return this.#exposed.some(
      (one) => one.site === site && key > one.key && key <= one.key + ROWS_AFTER_REBUILD,
    );
  }
}

function largestKey(site: Site): number {
  return Number(site.rows('SELECT ifnull(max(id), 0) FROM auto'));
}
