/**
 * A libSQL replica knows only a generation and a frame number, and every node must agree on the
 * revision that these stand for. So they are rows of an ordinary database, made at the first use.
 *
 * - Each replica starts at a random generation. Copies of its files share that generation.
 * - Within a generation, a frame number is given out once, and above all earlier ones.
 * - Frame 0 can be reached from several states. If they differ, its revision is empty.
 * - An empty or missing revision gets all pages, which is right for any replica.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { type Change, workOf } from '../../cluster/catalog/ask.ts';
import type { DatabaseRegistry } from '../../cluster/catalog/registry.ts';
import { NO_BOUNDS, type Reply } from '../../database/requests/request.ts';
import { readTyped } from '../../sqlite/result/typed-reader.ts';

/** The database of the positions. */
export const POSITIONS = 'quorlite-replicas';

/** The newest rows of a generation that are kept, for lost responses and for copies. */
const FRAMES_KEPT = 8;

/** About 100 MB. A replica whose rows have all been displaced must start anew. */
const ROWS_MAX = 1_000_000;

/** A request that comes later than this after a response is taken for a new sync. */
const ROUND_SECONDS = 10;

const TIMEOUT_MS = 10_000;

const TABLE = `CREATE TABLE IF NOT EXISTS positions_1 (
  generation INTEGER NOT NULL, frame INTEGER NOT NULL, revision TEXT NOT NULL,
  rounds INTEGER NOT NULL, time INTEGER NOT NULL DEFAULT (unixepoch()),
  UNIQUE (generation, frame))`;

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

/** The positions of the libSQL replicas of a cluster. */
export class Positions {
  readonly #databases: Pick<DatabaseRegistry, 'find' | 'create'>;

  constructor(databases: Pick<DatabaseRegistry, 'find' | 'create'>) {
    this.#databases = databases;
  }

  /** Returns null if no replica of this cluster is known in that generation. */
  async find({ generation, frame }: Position): Promise<Known | null> {
    const sql = `SELECT iif(frame = ?2, revision, ''),
        iif(frame = ?2 AND time > unixepoch() - ${ROUND_SECONDS}, rounds, 0)
      FROM positions_1 WHERE generation = ?1 ORDER BY frame = ?2 DESC LIMIT 1`;
    const work = workOf([[sql, BigInt(generation), BigInt(frame)]], false);
    try {
      const database = await this.#databases.find(POSITIONS);
      const bounds = { ...NO_BOUNDS, timeoutMs: TIMEOUT_MS, forward: true };
      const [revision, rounds] = valuesOf(
        await database.query({ ...bounds, level: 'linearizable', work }),
      );
      return revision === undefined ? null : { revision, rounds: Number(rounds) };
    } catch (error) {
      if (error instanceof QuorliteError && error.code === 'unknown-database') return null;
      throw error;
    }
  }

  /** Records that a replica is about to reach frame 0 of `generation`. */
  async begin(generation: number, { revision, rounds }: Known): Promise<void> {
    await this.#databases.find(POSITIONS).catch(async (error: unknown) => {
      if (!(error instanceof QuorliteError) || error.code !== 'unknown-database') throw error;
      await this.#databases.create(POSITIONS, TIMEOUT_MS).catch((cause: unknown) => {
        if (!(cause instanceof QuorliteError) || cause.code !== 'name-taken') throw cause;
      });
    });
    // Once the generation has rows, its frame 0 may have had another revision that was removed.
    const insert = `INSERT INTO positions_1 (generation, frame, revision, rounds) VALUES (?1, 0,
        iif(EXISTS (SELECT 1 FROM positions_1 WHERE generation = ?1 AND frame > 0), '', ?2), ?3)
      ON CONFLICT DO UPDATE SET revision = iif(revision = ?2, ?2, ''), rounds = 0`;
    const prune = `DELETE FROM positions_1 WHERE generation IN (SELECT generation FROM positions_1
      ORDER BY rowid LIMIT 2 * ((SELECT count(*) FROM positions_1) > ${ROWS_MAX}))`;
    await this.#write([[TABLE], [prune], [insert, BigInt(generation), revision, BigInt(rounds)]]);
  }

  /** Gives `known` a new frame number, which is at least that of `least`, and returns it. */
  async advance(least: Position, { revision, rounds }: Known): Promise<number> {
    const generation = BigInt(least.generation);
    const insert = `INSERT INTO positions_1 (generation, frame, revision, rounds)
      SELECT ?1, max(?2, ifnull(max(frame), 0) + 1), ?3, ?4 FROM positions_1 WHERE generation = ?1
      RETURNING frame`;
    const prune = `DELETE FROM positions_1 WHERE generation = ?1 AND frame <= (SELECT frame
      FROM positions_1 WHERE generation = ?1 ORDER BY frame DESC LIMIT 1 OFFSET ${FRAMES_KEPT})`;
    const [frame] = await this.#write([
      [insert, generation, BigInt(least.frame), revision, BigInt(rounds)],
      [prune, generation],
    ]);
    return Number(frame);
  }

  /** Records that the sync of the replica at this position is over. */
  async rest({ generation, frame }: Position): Promise<void> {
    const sql = 'UPDATE positions_1 SET rounds = 0 WHERE generation = ? AND frame = ?';
    await this.#write([[sql, BigInt(generation), BigInt(frame)]]);
  }

  async #write(changes: readonly Change[]): Promise<string[]> {
    const database = await this.#databases.find(POSITIONS);
    const work = workOf(changes, true);
    return valuesOf(await database.execute({ work, timeoutMs: TIMEOUT_MS, forward: true }));
  }
}

function valuesOf({ body }: Reply): string[] {
  return readTyped(body, false).flatMap((result) => {
    if (result.kind === 'done') return result.values.map(String);
    const text = `Cannot use the database ${POSITIONS}, which records libSQL replicas`;
    throw new QuorliteError('not-ready', `${text}: ${result.message}`);
  });
}
