import type { Logger } from '../../base/pure/logger.ts';
import type { Access } from '../../cluster/users/access.ts';
import { ANY_IDENTITY } from '../../cluster/users/token-claims.ts';
import type { Database } from '../../database/requests/database.ts';
import type { WriteQueueOptions } from '../../sqlite/request/write-queue-options.ts';
import { WriteQueue } from './write-queue.ts';

/** The name of the main database's queue in `/status`. rqlite uses it for its only queue. */
const MAIN = '_default';

/** The combined statistics of a database's queues. */
interface QueueDocument {
  readonly sequence_number: number;
  readonly waiting: number;
  readonly errors: number;
}

/**
 * Holds the write queues. Clients share a queue if they write to the same database and have the
 * same table permissions.
 */
export class WriteQueues {
  readonly #options: WriteQueueOptions;
  readonly #logger: Logger;
  readonly #queues = new Map<string, WriteQueue>();

  constructor(options: WriteQueueOptions, logger: Logger) {
    this.#options = options;
    this.#logger = logger;
  }

  /** The queue of the database `name` for clients with this access. */
  of(name: string, database: Database, access: Access): WriteQueue {
    const place = name === 'main' ? MAIN : name;
    const rights = access.rightsOn(name, 'execute');
    // Each kind of signed token reaches the database through an access check of its own.
    const identity = access.identityOf?.(name);
    const kind = [identity !== undefined, identity === ANY_IDENTITY];
    const key = `${place} ${JSON.stringify([rights, kind])}`;
    const known = this.#queues.get(key);
    // Reuse the queue only if `name` still refers to the same database. It may have been dropped
    // and created again.
    if (known?.database === database) return known;
    const options = this.#options;
    const queue = new WriteQueue({ name, database, options, rights, logger: this.#logger });
    this.#queues.set(key, queue);
    return queue;
  }

  /** The queue section of `/status`: rqlite's fields plus quorlite's own. */
  get status(): Readonly<Record<string, unknown>> {
    const { capacity, batchSize, timeoutMs } = this.#options;
    const common = { max_size: capacity, batch_size: batchSize, timeout: `${timeoutMs}ms` };
    const databases = new Map<string, QueueDocument>();
    for (const [key, { status }] of this.#queues) {
      const [name = ''] = key.split(' ', 1);
      const others = databases.get(name) ?? { sequence_number: 0, waiting: 0, errors: 0 };
      databases.set(name, {
        // Use a JSON number to match rqlite, although converting the bigint loses precision.
        sequence_number: Math.max(others.sequence_number, Number(status.sequenceNumber)),
        waiting: others.waiting + status.waiting,
        errors: others.errors + status.errors,
      });
    }
    const entries = [...databases].map(([name, queue]) => [name, { ...common, ...queue }] as const);
    return { [MAIN]: common, ...Object.fromEntries(entries) };
  }

  /**
   * Flushes all queues to their databases. Stops starting new writes or retries after `graceMs`.
   */
  async close(graceMs: number): Promise<void> {
    await Promise.all([...this.#queues.values()].map((queue) => queue.close(graceMs)));
  }
}
