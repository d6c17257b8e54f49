import { setTimeout as delay } from 'node:timers/promises';

import { messageOf, QuorliteError } from '../base/errors.ts';
import { WaitingReader } from '../base/reader.ts';
import type { Change } from '../changes/reader.ts';
import {
  type ChangedTransaction,
  parsePosition,
  TransactionReader,
  wantsTables,
} from '../changes/transactions.ts';
import type { SinkSettings } from '../command/sink-settings.ts';
import type { Database } from '../db/database.ts';
import { type Encoded, ENVELOPES, type EntryChanges, type Source } from './envelopes.ts';
import { openTarget, type Place, type Target } from './target.ts';

/** How long to wait for a change before everything else is looked at. */
const WAIT_MS = 5000;

/** How often the position is saved: what came since is sent again when this node dies. */
const SAVE_MS = 1000;

/** A node that stops waits no longer for it. */
const LAST_SAVE_MS = 1000;

/** The same while nothing is sent. */
const SAVE_IDLE_MS = 60_000;

/** Everything that is kept is to be sent. */
const ALL = { index: 1, count: 0 } as const;

/** What is sent together; null: there was nothing that the sink wants. */
interface Batch {
  readonly encoded: Encoded | null;
  readonly through: number;
}

/** What brings the changes of a database to a sink. */
export interface DeliveryOptions {
  readonly changes: Database['changes'];
  readonly sink: SinkSettings;
  readonly source: Source;
  readonly place: Place;
  /** Remembers how far the sink is, for the next leader. */
  readonly save: (position: string, timeoutMs: number) => Promise<void>;
}

/** How a delivery is doing, for people. */
export interface DeliveryStatus {
  /** The entry of the log up to which the sink has everything. */
  readonly index: number;
  readonly sent: number;
  /** Since the last success. */
  readonly failures: number;
  readonly error: string;
  /** Batches that were given up, and places where changes were not kept any more. */
  readonly lost: number;
}

/** Sends the changes of a database to one sink, in order, each at least once. */
export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #reader = new WaitingReader();
  readonly #wants: (change: Change) => boolean;
  /** The sink has everything before the entry `index`, and the first `count` transactions of it. */
  #position: { readonly index: number; readonly count: number };
  #saved: string;
  #savedMs = -SAVE_IDLE_MS;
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

  /** Goes on until `signal` is aborted; never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const leave = (): void => {
      this.#reader.leave();
    };
    signal.addEventListener('abort', leave, { once: true });
    let target: Target | null = null;
    while (!signal.aborted) {
      try {
        const batch = await this.#collect(signal);
        while (batch.encoded !== null && !signal.aborted) {
          const { sink, place } = this.#options;
          try {
            target ??= await openTarget(sink, place);
            const limit = AbortSignal.any([signal, AbortSignal.timeout(sink.timeoutMs)]);
            await target.send(batch.encoded, limit);
            break;
          } catch (error) {
            await target?.close().catch(() => {});
            target = null;
            if (signal.aborted) break;
            if (await this.#fails(error, signal)) break;
          }
        }
        if (!signal.aborted) await this.#onSent(batch);
      } catch (error) {
        if (!signal.aborted) await this.#onUnknown(error, signal);
      }
    }
    await this.#save(0, LAST_SAVE_MS).catch(() => {});
    await target?.close().catch(() => {});
  }

  /** What comes next, at least one whole transaction; nothing when there was none for a while. */
  async #collect(signal: AbortSignal): Promise<Batch> {
    const { changes, sink, source } = this.#options;
    const transactions = new TransactionReader(this.#position, this.#wants);
    const entries: EntryChanges[] = [];
    /** Of a transaction whose end has not come yet. */
    let parts: ChangedTransaction[] = [];
    let until = Infinity;
    for (let after = this.#position.index - 1; ;) {
      const leftMs = Math.min(WAIT_MS, Math.max(0, Math.ceil(until - performance.now())));
      const request = { after, timeoutMs: leftMs, reader: this.#reader };
      const { records, through } = await changes(request);
      for (const record of records) {
        parts.push(...transactions.read(record));
        if (parts.length === 0 || parts.at(-1)?.id === null) continue;
        entries.push({ index: record.index, timeMs: record.clockMs, transactions: parts });
        parts = [];
      }
      after = through;
      if (until === Infinity) until = performance.now() + sink.batchDelayMs;
      const isFull = entries.length >= sink.batchSize || performance.now() >= until;
      // The history has whole transactions only: the rest comes without a wait.
      if (transactions.isInTransaction && records.length > 0) continue;
      if (entries.length > 0 && !isFull && !signal.aborted) continue;
      const encoded = entries.length === 0 ? null : ENVELOPES[sink.envelope](entries, source);
      return { encoded, through };
    }
  }

  async #onSent({ encoded, through }: Batch): Promise<void> {
    this.#position = { index: Math.max(through + 1, this.#position.index), count: 0 };
    this.#counts.sent += encoded?.messages.length ?? 0;
    this.#counts.failures = 0;
    this.#counts.error = '';
    await this.#save(encoded === null ? SAVE_IDLE_MS : SAVE_MS);
  }

  /** The sink does not take a batch; whether that is given up. */
  async #fails(error: unknown, signal: AbortSignal): Promise<boolean> {
    const isLast = this.#counts.failures + 1 === this.#options.sink.triesMax;
    await this.#pause(error, signal);
    if (isLast) this.#counts.lost++;
    return isLast;
  }

  /** There are no changes to send. */
  async #onUnknown(error: unknown, signal: AbortSignal): Promise<void> {
    const isGone = error instanceof QuorliteError && error.code === 'not-kept';
    if (isGone && this.#position.index > ALL.index) {
      // It goes on with everything that is kept.
      this.#counts.lost++;
      this.#position = ALL;
    } else await this.#pause(error, signal);
  }

  async #pause(error: unknown, signal: AbortSignal): Promise<void> {
    const { retryMs, retryMaxMs } = this.#options.sink;
    const pauseMs = Math.min(retryMs * 2 ** Math.min(this.#counts.failures, 30), retryMaxMs);
    this.#counts.failures++;
    this.#counts.error = messageOf(error);
    await delay(pauseMs, undefined, { signal }).catch(() => {});
  }

  async #save(everyMs: number, timeoutMs: number = WAIT_MS): Promise<void> {
    const now = performance.now();
    const position = String(this.#position.index - 1);
    if (position === this.#saved || now - this.#savedMs < everyMs) return;
    this.#savedMs = now;
    await this.#options.save(position, timeoutMs);
    this.#saved = position;
  }
}
