import { type MissingChanges, QuorliteError } from '../../base/pure/errors.ts';
import { positionId, type StreamPosition } from '../../base/pure/stream-position.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { HistoryPart } from './history-files.ts';
import type { ChangeRecord } from './record.ts';

/** One request of a cursor. */
export interface CursorRequest {
  /** Return the changes after this log index: 0 for all that are kept, null for future ones. */
  readonly after: Index | null;
  /** The generation of the database that `after` belongs to. 0 or absent for any. */
  readonly generation?: number;
  /** How long to wait for the next change. */
  readonly timeoutMs: number;
}

/** Changes, and the generation of the database that they come from. 0 or absent if it has none. */
export interface ChangesPart extends HistoryPart {
  readonly generation?: number;
}

/** What a cursor has found. After `unreachable`, the same position can still succeed. */
export type Found =
  | { readonly kind: 'changes' | 'idle'; readonly records: readonly ChangeRecord[] }
  | { readonly kind: MissingChanges; readonly error: QuorliteError };

/** A consumer's position in the change stream of a database name. It never skips silently. */
export class ChangeCursor {
  /** All changes up to this log index have been read. Null until a new stream has begun. */
  after: Index | null;
  generation: number;
  readonly #read: (request: CursorRequest) => Promise<ChangesPart>;

  /** Starts at `start`, or with the next change if that is null. */
  constructor(
    read: (request: CursorRequest) => Promise<ChangesPart>,
    start: StreamPosition | null,
  ) {
    this.#read = read;
    this.after = start === null ? null : Math.max(0, start.index - 1);
    this.generation = start?.generation ?? 0;
  }

  /** The id from which a consumer can resume here. */
  get id(): string {
    return positionId(this.generation, this.after ?? 0);
  }

  /** Waits for changes and moves past them. @throws {QuorliteError} any error but `not-kept` */
  async next(timeoutMs: number): Promise<Found> {
    const { after, generation } = this;
    try {
      const part = await this.#read({ after, generation, timeoutMs });
      this.after = part.through;
      // A node that has not finished the upgrade from release 0.2 names no generation.
      this.generation = part.generation || generation;
      return { kind: part.records.length > 0 ? 'changes' : 'idle', records: part.records };
    } catch (error) {
      if (!(error instanceof QuorliteError) || error.code !== 'not-kept') throw error;
      return { kind: error.reason ?? 'expired', error };
    }
  }

  /** Like `next`, for a consumer that ends at a gap. @throws {QuorliteError} `not-kept` */
  async records(timeoutMs: number): Promise<readonly ChangeRecord[]> {
    const found = await this.next(timeoutMs);
    if ('error' in found) throw found.error;
    return found.records;
  }

  /** Goes on after a gap: with the oldest change that is kept, or with the next new one. */
  restart(at: 'oldest' | 'newest'): void {
    this.after = at === 'oldest' ? 0 : null;
    this.generation = 0;
  }
}

/** Returns the error for changes that a consumer will never get. */
export function gap(reason: Exclude<MissingChanges, 'unreachable'>, text: string): QuorliteError {
  const remedy = 'Take a backup to get the current data, then read the changes since that backup';
  return new QuorliteError('not-kept', `Cannot read the changes: ${text}. ${remedy}`, { reason });
}
