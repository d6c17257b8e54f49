// The shards' record of who writes, in a cluster whose sidecars run the application.
//
// A *tenure* is a stretch of the application's history that one file has written. It begins when a
// file that has everything takes over, and lasts until another one does, through any number of
// terms. Each transaction that the file sends also says how far it has sent.

import type { Value } from '../../../base/pure/value.ts';
import type { Change } from '../../../cluster/catalog/ask.ts';
import { COUNTERS, SCHEMA, SENDER, TENURES } from './layout.ts';

/** The last tenure of a node. */
export interface SidecarTenure {
  readonly node: string;
  /** The term of the active copy in which the tenure began. */
  readonly term: number;
  /** The cluster has the file's changes up to this position; see `Outbox`. */
  readonly position: number;
  /** The latest time of a change log entry among them. */
  readonly sentMs: number;
  /** The highest time of a row. */
  readonly clock: bigint;
  /** Whether the changes end with a transaction of the application, and not within one. */
  readonly isWhole: boolean;
}

/** The first tenure belongs to no node. It ends the time in which all nodes write. */
export const FIRST_TENURE: SidecarTenure = {
  node: '',
  term: 0,
  position: 0,
  sentMs: 0,
  clock: 0n,
  isWhole: true,
};

const REFUSE = "BEGIN SELECT RAISE(ABORT, 'only the active node may write'); END";

/** Makes a shard refuse the rows and revisions of a sidecar without a tenure, of any release. */
export const CLOSE_SHARD: readonly Change[] = [
  [
    `CREATE TRIGGER IF NOT EXISTS ${SENDER}_refused BEFORE INSERT ON ${SENDER}
    WHEN NEW.sender != 0 ${REFUSE}`,
  ],
  [
    `CREATE TRIGGER IF NOT EXISTS ${SCHEMA}_refused BEFORE INSERT ON ${SCHEMA}
    WHEN NEW.revision ->> 'tenure' IS NULL ${REFUSE}`,
  ],
];

/** The query for all tenures, the newest first. */
export const SELECT_TENURES: Change = [`SELECT * FROM ${TENURES} ORDER BY term DESC`];

const WIDTH = 6;

/** Decodes rows of the table `TENURES`. */
export function tenuresOf(values: readonly Value[]): readonly SidecarTenure[] {
  return Array.from({ length: values.length / WIDTH }, (_, at) => {
    const [node, term, position, sentMs, clock, isWhole] = values.slice(at * WIDTH);
    return {
      node: String(node),
      term: Number(term),
      position: Number(position),
      sentMs: Number(sentMs),
      clock: BigInt(String(clock)),
      isWhole: Number(isWhole) === 1,
    };
  });
}

/** Stores a tenure, unless the request is late and a newer state is there. */
export function markOf({ node, term, position, sentMs, clock, isWhole }: SidecarTenure): Change {
  const sql = `INSERT INTO ${TENURES} VALUES (?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT DO UPDATE
    SET term = ?2, position = ?3, sent_at = ?4, clock = ?5, is_whole = ?6
    WHERE (?2, ?3) > (term, position)`;
  return [sql, node, term, position, sentMs, clock, Number(isWhole)];
}

/** Returns the later of two states. */
export function laterOf(one: SidecarTenure | null, other: SidecarTenure): SidecarTenure {
  if (one === null) return other;
  return (other.term - one.term || other.position - one.position) >= 0 ? other : one;
}

/** Raises the AUTOINCREMENT counter of the table with the id `object`. */
export function counterOf(object: number, counter: bigint): Change {
  const sql = `INSERT INTO ${COUNTERS} VALUES (?1, ?2)
    ON CONFLICT DO UPDATE SET counter = ?2 WHERE ?2 > counter`;
  return [sql, object, counter];
}
