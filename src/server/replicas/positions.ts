/**
 * A libSQL replica knows only a generation and a frame number, and every node must agree on the
 * revision that these stand for. So they are rows of an ordinary database, made at the first use.
 * Copies of a replica's files share its generations, so a position must never get a second meaning:
 *
 * - Each replica starts at a random generation, and each later one is made from its predecessor.
 * - Within a generation, a frame number is given out once, and above all earlier ones.
 * - Frame 0 can be reached from several states. If they differ, its revision is empty.
 * - An empty or missing revision gets all pages, which is right for any replica.
 * - A generation is removed after its predecessor, so that it cannot be made again.
 * - A table that has gone back in time lacks numbers that replicas have. It is then in another
 *   cluster or group, so each row names its `origin`, and counts only there.
 */

import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import { type Change, workOf } from '../../cluster/catalog/ask.ts';
import { POSITIONS } from '../../cluster/catalog/names.ts';
import type { DatabaseRegistry } from '../../cluster/local/registry.ts';
import type { Database } from '../../database/requests/database.ts';
import { NO_BOUNDS, type Reply } from '../../database/requests/request.ts';
import { readTyped } from '../../sqlite/result/typed-reader.ts';

/** The newest rows of a generation that are kept, for lost responses and for copies. */
const FRAMES_KEPT = 8;

/** A request that comes later than this after a response is taken for a new sync. */
const ROUND_SECONDS = 10;

const TIMEOUT_MS = 10_000;

const TABLE = `CREATE TABLE IF NOT EXISTS positions_2 (
  origin TEXT NOT NULL, generation INTEGER NOT NULL, frame INTEGER NOT NULL, revision TEXT NOT NULL,
  rounds INTEGER NOT NULL, time INTEGER NOT NULL DEFAULT (unixepoch()),
  UNIQUE (generation, origin, frame))`;

/** The rows of a generation. Every statement has the origin and the generation as ?1 and ?2. */
const OWN = 'origin = ?1 AND generation = ?2';

/** Where a replica is. `frame` is the last one that it has. */
export interface Position {
  readonly generation: number;
  readonly frame: number;
}

/** What is known about a replica at a position. */
export interface Known {
  readonly revision: string;
  /** How many responses with pages the running sync has had. */
  readonly rounds: number;
}

/** What the table says about a position. */
export interface Found extends Known {
  /** Whether no sync counts as running. Unlike `rounds`, it depends on no clock. */
  readonly isAtRest: boolean;
}

/** The positions of the libSQL replicas of a cluster. */
export class Positions {
  readonly #databases: DatabaseRegistry;
  readonly #rowsMax: number;

  /** Beyond `rowsMax` rows, new generations displace the oldest. */
  constructor(databases: DatabaseRegistry, rowsMax: number) {
    [this.#databases, this.#rowsMax] = [databases, rowsMax];
  }

  /** Returns null if the generation is unknown. */
  async find({ generation, frame }: Position): Promise<Found | null> {
    const sql = `SELECT iif(frame = ?3, revision, ''), iif(frame = ?3, rounds, 0),
        time > unixepoch() - ${ROUND_SECONDS}
      FROM positions_2 WHERE ${OWN} ORDER BY frame = ?3 DESC LIMIT 1`;
    const bounds = { ...NO_BOUNDS, timeoutMs: TIMEOUT_MS, forward: true };
    const [revision, rounds, isRecent] = await this.#ask((database, origin) => {
      const work = workOf([[sql, origin, BigInt(generation), BigInt(frame)]], false);
      return database.query({ ...bounds, level: 'linearizable', work });
    });
    if (revision === undefined) return null;
    return { revision, rounds: isRecent === '1' ? Number(rounds) : 0, isAtRest: rounds === '0' };
  }

  /** Records that a new replica is about to get frame 0 of `generation`. */
  async first(generation: number, revision: string): Promise<void> {
    await this.#databases.find(POSITIONS).catch(async (error: unknown) => {
      if (!hasCode(error, 'unknown-database')) throw error;
      await this.#databases.create(POSITIONS, TIMEOUT_MS, { copies: 0 }).catch((cause: unknown) => {
        if (!hasCode(cause, 'name-taken')) throw cause;
      });
    });
    await this.#begin(generation, { revision, rounds: 0 }, 'true');
  }

  /** Records that a replica goes on to the next generation. Returns false if its own is unknown. */
  next(generation: number, known: Known): Promise<boolean> {
    const condition =
      'EXISTS (SELECT 1 FROM positions_2 WHERE origin = ?1 AND generation = ?2 - 1)';
    return this.#begin(generation + 1, known, condition);
  }

  /**
   * Gives `known` a new frame number, which is at least that of `least`, and returns it. Returns
   * null if the generation is unknown.
   */
  async advance(least: Position, { revision, rounds }: Known): Promise<number | null> {
    const insert = `INSERT INTO positions_2 (origin, generation, frame, revision, rounds)
      SELECT ?1, ?2, max(?3, frame + 1), ?4, ?5 FROM positions_2 WHERE ${OWN}
      ORDER BY frame DESC LIMIT 1 RETURNING frame`;
    const prune = `DELETE FROM positions_2 WHERE ${OWN} AND frame <= (SELECT frame
      FROM positions_2 WHERE ${OWN} ORDER BY frame DESC LIMIT 1 OFFSET ${FRAMES_KEPT})`;
    const generation = BigInt(least.generation);
    const [frame] = await this.#write((origin) => [
      [insert, origin, generation, BigInt(least.frame), revision, BigInt(rounds)],
      [prune, origin, generation],
    ]);
    return frame === undefined ? null : Number(frame);
  }

  /** Records that the sync of the replica at this position is over. */
  async rest({ generation, frame }: Position): Promise<void> {
    const sql = `UPDATE positions_2 SET rounds = 0 WHERE ${OWN} AND frame = ?3`;
    await this.#write((origin) => [[sql, origin, BigInt(generation), BigInt(frame)]]);
  }

  async #begin(generation: number, known: Known, condition: string): Promise<boolean> {
    // Once the generation has rows, its frame 0 may have had another revision that was removed.
    const insert = `INSERT INTO positions_2 (origin, generation, frame, revision, rounds)
      SELECT ?1, ?2, 0, iif(EXISTS (SELECT 1 FROM positions_2 WHERE ${OWN}), '', ?3), ?4
      WHERE ${condition}
      ON CONFLICT DO UPDATE SET revision = iif(revision = ?3, ?3, ''), rounds = 0 RETURNING frame`;
    const prune = `DELETE FROM positions_2 WHERE (generation, origin) IN (
      SELECT generation, origin FROM positions_2 AS later WHERE NOT EXISTS (
        SELECT 1 FROM positions_2 WHERE origin = later.origin AND generation = later.generation - 1)
      ORDER BY rowid LIMIT 2 * ((SELECT count(*) FROM positions_2) > ${this.#rowsMax}))`;
    const frames = await this.#write((origin) => [
      [TABLE],
      [insert, origin, BigInt(generation), known.revision, BigInt(known.rounds)],
      [prune],
    ]);
    return frames.length > 0;
  }

  #write(changesOf: (origin: string) => readonly Change[]): Promise<string[]> {
    return this.#ask((database, origin) => {
      const work = workOf(changesOf(origin), true);
      return database.execute({ work, timeoutMs: TIMEOUT_MS, forward: true });
    });
  }

  /** Returns the values of a reply, or none if there is no table of positions. */
  async #ask(send: (database: Database, origin: string) => Promise<Reply>): Promise<string[]> {
    try {
      const database = await this.#databases.find(POSITIONS);
      const origin = this.#origin(database);
      const reply = await send(database, origin);
      // The request may have gone to a successor, in which the rows of this origin are outdated.
      if (this.#origin(database) !== origin) throw unusable('it has just been replaced');
      return valuesOf(reply);
    } catch (error) {
      if (hasCode(error, 'unknown-database')) return [];
      throw error;
    }
  }

  /** A load or a restore makes a new group, and `recover` makes a new cluster. */
  #origin(database: Database): string {
    const group = this.#databases.knownAs(POSITIONS)?.id;
    return `${database.status().clusterId.slice(-16)} ${group}`;
  }
}

function valuesOf({ body }: Reply): string[] {
  return readTyped(body, false).flatMap((result) => {
    if (result.kind === 'done') return result.values.map(String);
    if (result.message.startsWith('no such table')) return [];
    throw unusable(result.message);
  });
}

function unusable(reason: string): QuorliteError {
  const text = `Cannot use the database ${POSITIONS}, which records libSQL replicas`;
  return new QuorliteError('not-ready', `${text}: ${reason}`);
}
