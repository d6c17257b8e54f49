/**
 * What a replica of libSQL gets next. It downloads a file, and then asks for frames until it is
 * told that its generation is the newest. It takes any number of frames from one response. So each
 * response is one transaction that leads to the current state, and a replica is never left between
 * two nodes' responses.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { POSITIONS } from '../../cluster/catalog/names.ts';
import type { DatabaseRegistry } from '../../cluster/local/registry.ts';
import type { PageUpdate } from '../../database/replicas/page-source.ts';
import { type Position, Positions } from './positions.ts';
import { countOf } from './send-pages.ts';

/** The remedy for a replica that cannot go on. */
export const START_ANEW =
  'Delete the files of the replica, and it will download the database again';

/** The client asks until nothing is new. On a busy database, its sync ends after this many. */
const ROUNDS_MAX = 2;

/** The sizes that the simulator makes smaller. */
export interface SyncLimits {
  /** A replica with this many frames moves to the next generation, and so empties its WAL. */
  readonly generationFrames: number;
  /** The rows of all positions. A replica whose rows have been displaced must start anew. */
  readonly rowsMax: number;
}

/** SQLite's own size for a WAL, and about 130 MB of positions. */
export const SYNC_LIMITS: SyncLimits = { generationFrames: 1000, rowsMax: 1_000_000 };

/** One request of a replica. */
export interface SyncRequest {
  /** Returns the update of the replica's database from a revision. */
  readonly pull: (revision: string) => Promise<PageUpdate>;
  /** Sends an update, after which the replica is at `to`. */
  readonly send: (update: PageUpdate, to: Position) => Promise<void>;
}

/** Answers the libSQL replicas of a cluster. */
export class LibsqlSync {
  readonly #positions: Positions;
  readonly #generationFrames: number;

  constructor(databases: DatabaseRegistry, { generationFrames, rowsMax }: SyncLimits) {
    this.#positions = new Positions(databases, rowsMax);
    this.#generationFrames = generationFrames;
  }

  /** Sends all pages to a new replica, which has chosen `generation`. */
  async file(generation: number, { pull, send }: SyncRequest): Promise<void> {
    const update = await pull('');
    try {
      await this.#positions.first(generation, update.revision);
      await send(update, { generation, frame: 0 });
    } finally {
      update.release();
    }
  }

  /**
   * Sends the pages that the replica at `at` lacks, and returns null. If its generation has no more
   * frames, returns the newest generation instead.
   *
   * @throws {QuorliteError} `invalid-request` if the replica must start anew
   */
  async frames(at: Position, { pull, send }: SyncRequest): Promise<number | null> {
    const positions = this.#positions;
    const known = await positions.find(at);
    if (known === null) throw unknown(at);
    if (at.frame >= this.#generationFrames) {
      if (!(await positions.next(at.generation, known))) throw unknown(at);
      return at.generation + 1;
    }
    const update = known.rounds < ROUNDS_MAX ? await pull(known.revision) : null;
    try {
      if (update === null || countOf(update) === 0) {
        if (!known.isAtRest) await positions.rest(at);
        return at.generation;
      }
      const least = { ...at, frame: at.frame + countOf(update) };
      const next = { revision: update.revision, rounds: known.rounds + 1 };
      const frame = await positions.advance(least, next);
      if (frame === null) throw unknown(at);
      await send(update, { ...at, frame });
      return null;
    } finally {
      update?.release();
    }
  }
}

/** Returns the error for a request that no node will serve. */
export function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot sync the replica: ${reason}`);
}

function unknown({ generation }: Position): QuorliteError {
  return refusal(
    `this cluster does not know its generation ${generation}. The replica is from another ` +
      `cluster or too old, or the database ${POSITIONS} was dropped or restored. ${START_ANEW}`,
  );
}
