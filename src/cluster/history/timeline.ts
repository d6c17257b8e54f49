/**
 * Who had which name, from when to when. History, the archive and the restore of a cluster all ask
 * here which group a name and a moment stand for. Nothing here does I/O.
 *
 * A load, a restore or a change of protocol replaces the group of a database. The groups that one
 * database has had form its *lineage*. Their log indexes ascend, and never overlap.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { DOUBTFUL, type Moment, placeTime } from '../../database/history/moment.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** A group that is or was a database. */
export interface Holder {
  /** Its present or last name. */
  readonly name: string;
  /** Its earlier names, oldest first. */
  readonly renames: readonly { readonly name: string; readonly untilMs: number }[];
  /** When it got its first name. Null if that is not known, as for a database of release 0.3. */
  readonly namedMs: number | null;
  /** When it was dropped or replaced, or null. */
  readonly endedMs: number | null;
  /** Of two groups with the same last name, the later one has no lower number. */
  readonly order: number;
  readonly lineage: number | string;
  /** Set if it had a successor, which its lineage does not show. */
  readonly isReplaced?: boolean;
  /** The log index of the copy from which it started, or 0. */
  readonly begins: Index;
}

/** The group that has the state at a moment. */
export interface Resolved<T> {
  readonly holder: T;
  /** The moment within that group. */
  readonly moment: Moment;
  /** The name that the database had then. */
  readonly name: string;
}

/** A time in which a group had one name. */
interface Tenure<T> {
  readonly holder: T;
  readonly name: string;
  readonly sinceMs: number | null;
  readonly untilMs: number | null;
}

/** The names of some groups through time. */
export class Timeline<T extends Holder> {
  /** Each list is oldest first. */
  readonly #tenures: ReadonlyMap<string, readonly Tenure<T>[]>;
  readonly #lineages: ReadonlyMap<Holder['lineage'], readonly T[]>;

  constructor(holders: readonly T[]) {
    this.#tenures = Map.groupBy(holders.toSorted(byAge).flatMap(tenuresOf), ({ name }) => name);
    const ascending = holders.toSorted((a, b) => a.begins - b.begins);
    this.#lineages = Map.groupBy(ascending, ({ lineage }) => lineage);
  }

  /** Every name that a group has had. */
  get names(): string[] {
    return [...this.#tenures.keys()];
  }

  /** Returns the groups of the database that `holder` belongs to, oldest first. */
  lineageOf({ lineage }: T): readonly T[] {
    return this.#lineages.get(lineage) ?? [];
  }

  /** Returns the last group of each database that has the name or ended with it, newest first. */
  lastHolders(name: string): T[] {
    const holders = new Set(this.#tenures.get(name)?.map(({ holder }) => holder));
    return [...holders]
      .filter((holder) => holder.name === name && holder.isReplaced !== true)
      .filter((holder) => holder === this.lineageOf(holder).at(-1))
      .reverse();
  }

  /**
   * Returns the group that had the name at a time, or that has it if the moment has no time.
   *
   * @throws {QuorliteError} `invalid-request` if a jump of the clock leaves that open
   */
  holderAt(name: string, moment: Moment): Resolved<T> | null {
    const tenure = this.#tenures.get(name)?.find((one) => covers(one, moment));
    return tenure === undefined ? null : resolvedIn(tenure, moment);
  }

  /**
   * Returns the group that a name stands for at a moment. A time means the database that had the
   * name then. If none had it, and for a log index, it means the newest database with that name.
   * Returns null if there is no such database, or if it did not exist at that time.
   *
   * @throws {QuorliteError} as `holderAt`
   */
  resolve(name: string, moment: Moment): Resolved<T> | null {
    const [newest] = this.lastHolders(name);
    const lineage = newest === undefined ? [] : this.lineageOf(newest);
    if (moment.clockMs === Infinity) {
      const holder = lineage.findLast(({ begins }) => begins <= moment.index) ?? lineage[0];
      return holder === undefined ? null : { holder, moment, name };
    }
    const then = this.holderAt(name, moment);
    if (then !== null || newest === undefined) return then;
    const tenure = lineage.flatMap(tenuresOf).find((one) => covers(one, moment));
    if (tenure !== undefined) return resolvedIn(tenure, moment);
    // After its drop, a database still has its last state.
    const last = lineage.findLast(({ endedMs }) => endedMs !== null && hasPassed(endedMs, moment));
    return last === undefined ? null : { holder: last, moment, name: last.name };
  }
}

function byAge(a: Holder, b: Holder): number {
  if (a.endedMs === null || b.endedMs === null)
    return Number(a.endedMs === null) - Number(b.endedMs === null);
  return a.order - b.order || a.endedMs - b.endedMs;
}

function tenuresOf<T extends Holder>(holder: T): Tenure<T>[] {
  const { name, renames, namedMs, endedMs } = holder;
  return [...renames, { name, untilMs: endedMs }].map((own, at) => ({
    ...own,
    holder,
    sinceMs: renames[at - 1]?.untilMs ?? namedMs,
  }));
}

function covers({ sinceMs, untilMs }: Tenure<Holder>, moment: Moment): boolean {
  if (untilMs !== null && placeTime(untilMs, moment) === 'before') return false;
  if (sinceMs !== null && !hasPassed(sinceMs, moment)) return false;
  return untilMs === null || !hasPassed(untilMs, moment);
}

function hasPassed(stampMs: number, moment: Moment): boolean {
  const place = placeTime(stampMs, moment);
  if (place !== 'unknown') return place === 'before';
  const text = `${DOUBTFUL}, so it is not known which database had the name then`;
  throw new QuorliteError('invalid-request', `${text}. Give another time, or a log index`);
}

/** A group has its first state from the moment at which it gets a name. */
function resolvedIn<T extends Holder>(
  { holder, name, sinceMs }: Tenure<T>,
  moment: Moment,
): Resolved<T> {
  return { holder, name, moment: sinceMs === null ? moment : { ...moment, floor: holder.begins } };
}
