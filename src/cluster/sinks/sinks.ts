import { isDeepStrictEqual } from 'node:util';

import { must } from '../../base/pure/assert.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { whenAborted } from '../../base/system/waiting.ts';
import { DEFAULT_SINK } from '../../sqlite/request/sink-settings.ts';
import { OVERDUE_MS, type WorkState } from '../background/reports.ts';
import { MAIN } from '../catalog/names.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { ScheduledNode } from '../databases/cluster-parts.ts';
import {
  DatabaseSinks,
  LEADER_CHECK_MS,
  type SinkParts,
  type SinkStatus,
} from './database-sinks.ts';
import type { SinkTotals } from './progress.ts';
import { OWN_SINK, sinkOf, type SinksOptions } from './sink.ts';

/** How many databases are woken for their sinks at the same time. */
const WAKING_MAX = 16;

/** Timeout for saving the sink of the command line. */
const STORE_MS = 5000;

/** The state of one sink on this node. `delivery` is null if other nodes report it. */
export interface SinkReport {
  readonly database: string;
  readonly sink: string;
  readonly totals: SinkTotals;
  readonly delivery: SinkStatus | null;
}

/** Delivers the changes of the databases that this node leads to their sinks. */
export class Sinks {
  readonly #options: SinksOptions;
  /** Has every sink of the cluster, so that a counter exists before this node first raises it. */
  readonly #databases = new Map<string, DatabaseSinks>();
  #isStoringOwn = false;

  constructor(options: SinksOptions) {
    this.#options = options;
  }

  /** The status of each sink, by database and sink name; null if this node reports none. */
  get status(): Readonly<Record<string, SinkStatus>> | null {
    const entries = this.reports.flatMap(({ database, sink, delivery }) =>
      delivery === null ? [] : [[`${database}.${sink}`, delivery] as const],
    );
    return entries.length === 0 ? null : Object.fromEntries(entries);
  }

  get reports(): readonly SinkReport[] {
    return [...this.#databases].flatMap(([database, all]) =>
      [...all.sinks].map(([sink, { progress }]) => {
        return { database, sink, totals: progress.totals, delivery: all.statusOf(sink) };
      }),
    );
  }

  /** Runs until `signal` is aborted and all deliveries have stopped. Never rejects. */
  async run({ databases, entered }: ScheduledNode, signal: AbortSignal): Promise<void> {
    const aborted = whenAborted(signal);
    // A node has entered only after a recovery, which may remove the sinks of a clone.
    await Promise.race([entered, aborted]);
    if (signal.aborted) return;
    const scheduler = must(databases.scheduler, () => 'A member has no scheduler');
    const parts = { ...this.#options, databases, scheduler, wakes: scheduler.addQueue(WAKING_MAX) };
    const duty = scheduler.addDuty((name) => this.#check(parts, name));
    const states = (): WorkState[] =>
      [...this.#databases.values()].flatMap(({ state }) => state ?? []);
    scheduler.reports.sources.set('sinks', { overdueMs: OVERDUE_MS, states });
    await aborted;
    duty.stop();
    parts.wakes.stop();
    await Promise.all(this.#databases.values().map((all) => all.stop()));
  }

  #check(parts: SinkParts, name: string): number {
    const record = parts.scheduler.parts.agent.named.get(name)?.record;
    const stored = Object.keys(record?.settings.sinks ?? {});
    const hasOwn = name === MAIN && parts.own !== null;
    if (record === undefined || (stored.length === 0 && !hasOwn)) return this.#remove(name);
    const all = this.#databases.get(name) ?? new DatabaseSinks(parts, name, record);
    this.#databases.set(name, all);
    for (const [sink, { delivery }] of all.sinks) {
      const isKept = stored.includes(sink) || (hasOwn && sink === OWN_SINK);
      if (!isKept && delivery === null) all.sinks.delete(sink);
    }
    const isApplied = !hasOwn || this.#apply(parts, all, record);
    const wanted = stored.filter((sink) => isApplied || sink !== OWN_SINK);
    return all.check(record, wanted);
  }

  /** Forgets a database once its deliveries have ended, so that no second one starts before. */
  #remove(name: string): number {
    const all = this.#databases.get(name);
    if (all === undefined) return Infinity;
    void all.stop();
    if (all.sinks.values().some(({ delivery }) => delivery !== null)) return LEADER_CHECK_MS;
    this.#databases.delete(name);
    return Infinity;
  }

  /** Has the leader store the sink of the command line. Returns whether `record` has it. */
  #apply(parts: SinkParts, all: DatabaseSinks, record: DatabaseRecord): boolean {
    const { databases, scheduler, own, logger } = parts;
    const stored = sinkOf(record, OWN_SINK);
    const wanted = { url: '', ...DEFAULT_SINK, ...own, fromCommandLine: true };
    const { position: _position, stamp: _stamp, ...sink } = wanted;
    if (isDeepStrictEqual(stored, { ...stored, ...sink })) return true;
    if (this.#isStoringOwn || databases.main.leader()?.id !== scheduler.parts.node.id) return false;
    this.#isStoringOwn = true;
    void databases
      .configure(MAIN, { sinks: { [OWN_SINK]: sink } }, STORE_MS)
      .then(() => logger.info?.('Stored the sink of --cdc-config', { sink: OWN_SINK }))
      .catch((error: unknown) => all.sinkNamed(OWN_SINK).progress.fail(messageOf(error)))
      .finally(() => (this.#isStoringOwn = false));
    return false;
  }
}
