import { WaitingCaller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { pauseAfter } from '../../base/pure/polling.ts';
import { parsePosition, type StreamPosition } from '../../base/pure/stream-position.ts';
import { sleep, withTimeout } from '../../base/system/waiting.ts';
import { ChangeCursor, type ChangesPart } from '../../database/changes/cursor.ts';
import {
  type ChangedTransaction,
  TransactionReader,
  wantsTables,
} from '../../database/changes/transactions.ts';
import type { Database } from '../../database/requests/database.ts';
import type { SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { Change } from '../../sqlite/rows/reader.ts';
import { type Encoded, ENVELOPES, type EntryChanges, type Source } from './envelopes.ts';
import type { OpenTarget, Place, Target } from './target.ts';

/** Timeout for each database request that waits for new changes or saves the sink's position. */
const WAIT_MS = 5000;

/**
 * How often the sink's position in the change history is saved. After a crash, the changes since
 * the last saved position are sent again.
 */
const SAVE_MS = 1000;

/** Timeout for saving the sink's position at shutdown. */
const LAST_SAVE_MS = 1000;

/** How often the sink's position is saved while there is nothing to send. */
const SAVE_IDLE_MS = 60_000;

/**
 * Once a batch of changes reaches this size, no further transaction is added to it. The limit is
 * needed because a batch is held in memory and encoded as one string.
 */
const BATCH_BYTES = 4_194_304;

/**
 * The changes that a sink needs next may be stored only on an unreachable node. The sink waits this
 * long for that node to restart, and then skips those changes.
 */
const UNREACHABLE_MS = 60_000;

/** The start position that makes a sink receive all changes that are still stored. */
const ALL: StreamPosition = { index: 1, count: 0, generation: 0 };

/** Changes that are sent together. `encoded` is null if none matched the sink's filters. */
interface Batch {
  readonly encoded: Encoded | null;
  readonly through: number;
  readonly generation: number;
}

/** The options of a `Delivery`. */
export interface DeliveryOptions {
  readonly clock: Clock;
  readonly open: OpenTarget;
  readonly changes: Database['changes'];
  readonly sink: SinkSettings;
  readonly source: Source;
  readonly place: Place;
  /** Saves the sink's position, so that the next leader can resume there. */
  readonly save: (position: string, timeoutMs: number) => Promise<void>;
}

/** The progress of a delivery, as shown in `/status`. */
export interface DeliveryStatus {
  /** The sink has received all changes up to this log index. */
  readonly index: number;
  readonly sent: number;
  /** The number of failures since the last success. */
  readonly failures: number;
  readonly error: string;
  /**
   * How many times changes were skipped, either because a batch failed on its last attempt or
   * because changes were removed from the history before they were sent.
   */
  readonly lost: number;
}

/** Sends the changes of a database to one sink, in order, each at least once. */
export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #caller = new WaitingCaller();
  readonly #wants: (change: Change) => boolean;
  /** Delivery resumes after the first `count` transactions of log entry `index`. */
  #position: StreamPosition;
  /** The changes that were read but did not fit into the previous batch. */
  #rest: ChangesPart | null = null;
  #saved: string;
  #savedMs = -SAVE_IDLE_MS;
  /** When the sink stops waiting for an unreachable node, or null if it is not waiting. */
  #skipAtMs: number | null = null;
  readonly #counts = { sent: 0, failures: 0, error: '', lost: 0 };

  constructor(options: DeliveryOptions) {
    const { tables, match, position } = options.sink;
    const isNamed = wantsTables(tables);
    const pattern = new RegExp(match);
    this.#options = options;
    this.#wants = (change) =>
      isNamed(change) && (change.kind === 'schema' || pattern.test(change.table.name));
    this.#position = parsePosition(position) ?? ALL;
    this.#saved = position;
  }

  get status(): DeliveryStatus {
    return { index: this.#position.index - 1, ...this.#counts };
  }

  /** Delivers changes until `signal` is aborted. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const leave = (): void => {
      this.#caller.leave();
    };
    signal.addEventListener('abort', leave, { once: true });
    let target: Target | null = null;
    while (!signal.aborted) {
      try {
        const batch = await this.#collect(signal);
        this.#skipAtMs = null;
        for (let attempt = 1; batch.encoded !== null && !signal.aborted; attempt++) {
          const { clock, open, sink, place } = this.#options;
          try {
            const [opened, encoded] = [(target ??= await open(sink, place)), batch.encoded];
            const limit = { clock, timeoutMs: sink.timeoutMs, signal };
            await withTimeout(limit, (limited) => opened.send(encoded, limited));
            break;
          } catch (error) {
            await target?.close().catch(() => {});
            target = null;
            if (signal.aborted) break;
            if (await this.#fails(error, attempt, signal)) break;
          }
        }
        if (!signal.aborted) await this.#onSent(batch);
      } catch (error) {
        if (!signal.aborted) await this.#onDatabaseError(error, signal);
      }
    }
    await this.#save(0, LAST_SAVE_MS).catch(() => {});
    await target?.close().catch(() => {});
  }

  /** Collects the next batch of whole transactions. It is empty if no change arrives in time. */
  async #collect(signal: AbortSignal): Promise<Batch> {
    const { changes, clock, sink, source } = this.#options;
    const transactions = new TransactionReader(this.#position, this.#wants);
    const entries: EntryChanges[] = [];
    /** The parts of the current transaction, collected until its last part has been read. */
    let parts: ChangedTransaction[] = [];
    let until = Infinity;
    let bytes = 0;
    const finish = (through: number): Batch => {
      const encoded = entries.length === 0 ? null : ENVELOPES[sink.envelope](entries, source);
      return { encoded, through, generation: cursor.generation };
    };
    const cursor = new ChangeCursor(async (request) => {
      const part = this.#rest ?? (await changes({ ...request, caller: this.#caller }));
      this.#rest = null;
      return part;
    }, this.#position);
    for (;;) {
      const leftMs = Math.min(WAIT_MS, Math.max(0, Math.ceil(until - clock.now())));
      const records = await cursor.records(leftMs);
      const through = cursor.after ?? 0;
      for (const [at, record] of records.entries()) {
        bytes += record.bytes.length;
        parts.push(...transactions.read(record, cursor.generation));
        if (parts.length === 0 || parts.at(-1)?.id === null) continue;
        entries.push({ index: record.index, timeMs: record.clockMs, transactions: parts });
        parts = [];
        const hasRoom = bytes < BATCH_BYTES && entries.length < sink.batchSize;
        if (hasRoom || transactions.isInTransaction) continue;
        // Call `finish` before setting `#rest`. Otherwise, if `finish` threw, the next attempt
        // would start from `#rest` and skip this batch.
        const batch = finish(record.index);
        if (at + 1 < records.length) this.#rest = { records: records.slice(at + 1), through };
        return batch;
      }
      if (until === Infinity) until = clock.now() + sink.batchDelayMs;
      const isFull = entries.length >= sink.batchSize || clock.now() >= until;
      // Never end a batch in the middle of a transaction. The history holds only complete
      // transactions, so the rest of this one is available immediately.
      if (transactions.isInTransaction && records.length > 0) continue;
      if (entries.length > 0 && !isFull && !signal.aborted) continue;
      return finish(through);
    }
  }

  async #onSent({ encoded, through, generation }: Batch): Promise<void> {
    this.#position = { index: Math.max(through + 1, this.#position.index), count: 0, generation };
    this.#counts.sent += encoded?.messages.length ?? 0;
    this.#counts.failures = 0;
    this.#counts.error = '';
    await this.#save(encoded === null ? SAVE_IDLE_MS : SAVE_MS);
  }

  /** Pauses after a failed send. Returns true if that was the last attempt for the batch. */
  async #fails(error: unknown, attempt: number, signal: AbortSignal): Promise<boolean> {
    const isLast = attempt === this.#options.sink.triesMax;
    await this.#pause(error, signal);
    if (isLast) this.#counts.lost++;
    return isLast;
  }

  /** Handles a failure to read the changes or to save the sink's position. */
  async #onDatabaseError(error: unknown, signal: AbortSignal): Promise<void> {
    const isGone = error instanceof QuorliteError && error.code === 'not-kept';
    if (isGone && this.#position.index > ALL.index && !this.#waitsForNode(error)) {
      // The history no longer has the next changes. Continue with the oldest one that it has.
      this.#counts.lost++;
      this.#position = ALL;
    } else await this.#pause(error, signal);
  }

  /**
   * Called when the next changes were not found. Returns true to keep waiting for an unreachable
   * node that may have them. The wait lasts at most `UNREACHABLE_MS`.
   */
  #waitsForNode(error: QuorliteError): boolean {
    if (error.reason !== 'unreachable') return false;
    this.#skipAtMs ??= this.#options.clock.now() + UNREACHABLE_MS;
    return this.#options.clock.now() < this.#skipAtMs;
  }

  async #pause(error: unknown, signal: AbortSignal): Promise<void> {
    const { clock, sink } = this.#options;
    const pauseMs = pauseAfter(this.#counts.failures++, {
      pauseMs: sink.retryMs,
      pauseMsMax: sink.retryMaxMs,
    });
    this.#counts.error = messageOf(error);
    await sleep(clock, pauseMs, signal);
  }

  async #save(everyMs: number, timeoutMs: number = WAIT_MS): Promise<void> {
    const now = this.#options.clock.now();
    const position = String(this.#position.index - 1);
    if (position === this.#saved || now - this.#savedMs < everyMs) return;
    this.#savedMs = now;
    await this.#options.save(position, timeoutMs);
    this.#saved = position;
  }
}
