/** One query that reads a million rows, at each leader and in `node:sqlite`. */
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';

import { formatNumber, formatTable } from '../src/cli/bench/table.ts';
import { median } from './statistics.ts';
import type { ServerNode } from './systems/cluster.ts';
import { query } from './systems/fixture.ts';
import { accountStatements, LONG_SCAN, SMALL_ROWS } from './workloads/schema.ts';

const PLAIN = 'node:sqlite';
/** Rounds before these let V8 compile, and are not counted. */
const ROUNDS = 9;
const WARM_UP_ROUNDS = 3;

/** The milliseconds of each round, by system. The first is `node:sqlite`. */
export type ScanTimes = Readonly<Record<string, readonly number[]>>;

/** The leaders must have the table of `SMALL_ROWS` accounts. @throws {Error} if results differ */
export async function measureLongScan(
  leaders: ReadonlyMap<string, ServerNode>,
  directory: string,
): Promise<ScanTimes> {
  using plain = new DatabaseSync(path.join(directory, 'scan.db'), { returnArrays: true });
  for (const sql of accountStatements(SMALL_ROWS)) plain.exec(sql);
  const statement = plain.prepare(LONG_SCAN);
  const wanted = JSON.stringify(statement.all());
  const times: Record<string, number[]> = {};
  for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
    for (const name of [PLAIN, ...leaders.keys()]) {
      const leader = leaders.get(name);
      const startedMs = performance.now();
      const rows = leader === undefined ? statement.all() : await query(leader, LONG_SCAN, 'none');
      if (round >= 0) (times[name] ??= []).push(performance.now() - startedMs);
      if (JSON.stringify(rows) !== wanted)
        throw new Error(`${name} answered the scan with ${JSON.stringify(rows)}, not ${wanted}`);
    }
  }
  return times;
}

/** Formats the medians, and the median ratio within a round, as a table. */
export function formatLongScan(times: ScanTimes): string {
  const plain = times[PLAIN] ?? [];
  return formatTable(
    ['scan of a million rows', 'ms', `speed / ${PLAIN}`],
    Object.entries(times).map(([name, all]) => [
      name,
      formatNumber(median(all), 0),
      formatNumber(median(all.map((ms, round) => (plain[round] ?? Number.NaN) / ms)), 2),
    ]),
  );
}
