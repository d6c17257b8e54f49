import { within } from '../../base/system/waiting.ts';
import type { ChangesPart } from '../../database/changes/cursor.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import type { ChangesRequest } from '../../database/requests/changes.ts';
import type { Database } from '../../database/requests/database.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import type { Parts } from '../control/parts.ts';

/** A database that is in memory. */
export interface FeedSource {
  readonly clock: Parts['clock'];
  readonly replica: Replica;
  readonly machine: DatabaseMachine;
  readonly changes: Database['changes'];
  /** Called if the database has left the memory. No read may follow. */
  readonly onClosed: () => void;
}

/**
 * Reads the changes for a sink. Unlike a client's stream, it lets the database sleep while there
 * are none. It also moves past entries that change nothing, such as that of an election, so the
 * position of a sink that has everything is the end of the log.
 */
export class SinkFeed {
  readonly #source: FeedSource;
  /** Where the last answer ended. Only the database can tell whether another position is valid. */
  #through: Index | null = null;
  /** What was applied when the database was last asked. */
  #askedAt: Index | null = null;

  constructor(source: FeedSource) {
    this.#source = source;
  }

  /** Like `Database.changes`, but it may return no records before the timeout. */
  async read(request: ChangesRequest): Promise<ChangesPart> {
    const { replica, machine, changes, onClosed } = this.#source;
    const { after } = request;
    const hasAll = (): boolean =>
      after !== null && after === this.#through && after >= machine.changedIndex;
    if (hasAll() && this.#advanced(after ?? 0) === after) await this.#nextEntry(request);
    let part: ChangesPart = { records: [], through: after ?? 0 };
    if (replica.isClosed) {
      onClosed();
      return part;
    }
    if (!hasAll()) {
      // A request that waits keeps the database awake, so only a repeated one may.
      const timeoutMs = this.#askedAt === replica.applied ? request.timeoutMs : 0;
      this.#askedAt = replica.applied;
      part = await changes({ ...request, timeoutMs });
    }
    this.#through = this.#advanced(part.through);
    return { ...part, through: this.#through };
  }

  /** Returns the last index up to which no change follows `index`. */
  #advanced(index: Index): Index {
    const { replica, machine } = this.#source;
    if (index < machine.changedIndex) return index;
    return Math.max(index, machine.changes.startAfter(replica.applied));
  }

  async #nextEntry({ timeoutMs, caller }: ChangesRequest): Promise<void> {
    const { clock, replica } = this.#source;
    const { promise, resolve } = Promise.withResolvers<void>();
    const endWait = replica.observeNext(resolve);
    caller?.onDisconnect(resolve);
    await within(clock, timeoutMs, promise);
    endWait();
  }
}
