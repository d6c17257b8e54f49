import { isDeepStrictEqual } from 'node:util';

import type { Clock } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { sleep } from '../../base/system/waiting.ts';
import { DEFAULT_SINK, type SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { RunningNode } from '../local/node-options.ts';
import type { DatabaseInfo } from '../local/registry.ts';
import type { OpenTarget } from '../targets/target.ts';
import { Delivery, type DeliveryStatus } from './delivery.ts';
import { Progress, type SinkTotals } from './progress.ts';

/** How often to check which databases have sinks and whether this node leads them. */
const CHECK_MS = 250;

/** How often to check for new sinks while no database has one. */
const IDLE_CHECK_MS = 2000;

/** Timeout for saving a sink's settings, or for reopening a database that was closed when idle. */
const STEP_MS = 5000;

/** The options of `Sinks`. */
export interface SinksOptions {
  readonly clock: Clock;
  readonly open: OpenTarget;
  /** The data directory. */
  readonly directory: string;
  /** The sink in this node's startup configuration, or null. It applies to the main database. */
  readonly own: Partial<SinkSettings> | null;
  readonly logger: Logger;
}

/** The name of the sink that comes from the node's startup configuration. */
const OWN = 'cdc';

const WITHOUT_OPTION =
  'The sink comes from --cdc-config, but the leader runs without that option. Add the option, ' +
  'remove the sink, or set its "fromCommandLine" to false';

/** The state of one sink on this node. Only the node that delivers to it has a `delivery`. */
export interface SinkReport {
  readonly database: string;
  readonly sink: string;
  readonly totals: SinkTotals;
  readonly delivery: DeliveryStatus | null;
}

interface Running {
  readonly key: string;
  /** Whether the sink still exists, and its stored position has been changed only by `delivery`. */
  readonly isCurrent: (info: DatabaseInfo | undefined) => boolean;
  readonly delivery: Delivery;
  readonly end: AbortController;
  readonly ended: Promise<void>;
}

/** Delivers the changes of the databases that this node leads to their sinks. */
export class Sinks {
  readonly #options: SinksOptions;
  readonly #running = new Map<string, Running>();
  /** Has every sink of the cluster, so that a counter exists before this node first raises it. */
  readonly #known = new Map<string, readonly [database: string, sink: string, Progress]>();

  constructor(options: SinksOptions) {
    this.#options = options;
  }

  /** The status of each delivery, by database and sink name; null if this node runs none. */
  get status(): Readonly<Record<string, DeliveryStatus>> | null {
    if (this.#running.size === 0) return null;
    return Object.fromEntries(
      [...this.#running].map(([id, { delivery }]) => [id, delivery.status]),
    );
  }

  get reports(): readonly SinkReport[] {
    return [...this.#known].map(([id, [database, sink, { totals }]]) => {
      return { database, sink, totals, delivery: this.#running.get(id)?.delivery.status ?? null };
    });
  }

  /** Runs until `signal` is aborted and all deliveries have stopped. Never rejects. */
  async run(node: RunningNode, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.#follow(node, await this.#findWanted(node));
      const hasSinks =
        this.#options.own !== null ||
        node.databases
          .knownForSinks()
          .some(({ settings }) => Object.keys(settings.sinks).length > 0);
      await sleep(this.#options.clock, hasSinks ? CHECK_MS : IDLE_CHECK_MS, signal);
    }
    this.#follow(node, new Map());
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
  }

  /** Returns the sinks that this node should deliver to now, by database and sink name. */
  async #findWanted(
    node: RunningNode,
  ): Promise<ReadonlyMap<string, readonly [DatabaseInfo, string]>> {
    const wanted = new Map<string, readonly [DatabaseInfo, string]>();
    const existing = new Set<string>();
    for (const info of node.databases.knownForSinks()) {
      const names = Object.keys(info.settings.sinks);
      for (const name of names) {
        existing.add(idOf(info, name));
        this.#progressOf(info, name);
      }
      const own = info.name === 'main' ? this.#options.own : null;
      if ((names.length === 0 && own === null) || !(await this.#leads(node, info))) continue;
      const isApplied = own === null || (await this.#apply(node, info, own));
      if (own !== null) existing.add(idOf(info, OWN));
      for (const name of names)
        if (isApplied || name !== OWN) wanted.set(idOf(info, name), [info, name]);
    }
    for (const id of this.#known.keys()) if (!existing.has(id)) this.#known.delete(id);
    return wanted;
  }

  /** Never rejects, so that one database does not stop the sinks of the others. */
  async #leads(node: RunningNode, { name }: DatabaseInfo): Promise<boolean> {
    try {
      const database = await node.databases.find(name);
      const leader = database.leader();
      // A database without a leader may have been closed for being idle. Reopen it, because it may
      // still have changes to deliver.
      if (leader === null) await database.caughtUp(STEP_MS);
      return leader?.id === node.id;
    } catch (error) {
      const fields = { database: name, reason: messageOf(error) };
      this.#options.logger.debug?.('Cannot open a database to send changes to sinks', fields);
      return false;
    }
  }

  /** Stores the sink of the command line, and keeps its position. Returns whether `info` has it. */
  async #apply(
    node: RunningNode,
    info: DatabaseInfo,
    own: Partial<SinkSettings>,
  ): Promise<boolean> {
    const stored = sinkOf(info, OWN);
    const wanted = { url: '', ...DEFAULT_SINK, ...own, fromCommandLine: true };
    const { position: _position, stamp: _stamp, ...sink } = wanted;
    if (isDeepStrictEqual(stored, { ...stored, ...sink })) return true;
    try {
      await node.databases.configure('main', { sinks: { [OWN]: sink } }, STEP_MS);
      this.#options.logger.info?.('Stored the sink of --cdc-config', { sink: OWN });
    } catch (error) {
      this.#progressOf(info, OWN).fail(messageOf(error));
    }
    return false;
  }

  #progressOf(info: DatabaseInfo, sink: string): Progress {
    const [id, database] = [idOf(info, sink), info.name];
    const progress =
      this.#known.get(id)?.[2] ?? new Progress(this.#options.logger, { database, sink });
    this.#known.set(id, [database, sink, progress]);
    return progress;
  }

  #follow(node: RunningNode, wanted: ReadonlyMap<string, readonly [DatabaseInfo, string]>): void {
    // Read the settings again, because the sink positions in `wanted` may be outdated by now.
    const known = new Map(node.databases.knownForSinks().map((info) => [info.name, info]));
    for (const [id, running] of this.#running) {
      const [info, name = ''] = wanted.get(id) ?? [];
      const isSame = info !== undefined && keyOf(info, name) === running.key;
      if (isSame && running.isCurrent(known.get(info.name))) continue;
      running.end.abort();
      void running.ended.then(() => {
        if (this.#running.get(id) === running) this.#running.delete(id);
      });
    }
    for (const [id, [info, name]] of wanted)
      if (!this.#running.has(id)) this.#running.set(id, this.#start(node, info, name));
  }

  #start(node: RunningNode, info: DatabaseInfo, name: string): Running {
    const { clock, directory, logger, open, own } = this.#options;
    const sink = sinkOf(info, name);
    const end = new AbortController();
    const find = async () => node.databases.find(info.name);
    // The position that is known to be saved, and the one whose save has not been confirmed.
    let [saved, saving] = [sink.position, sink.position];
    const isCurrent = (current: DatabaseInfo | undefined): boolean => {
      const settings = current?.settings.sinks[name];
      return settings !== undefined && [saved, saving].includes(settings.position ?? '');
    };
    const { clusterId } = node.database.status();
    const sinkId = JSON.stringify([clusterId, info.id, name, sink.stamp]);
    // The sink keeps its position, so that a leader with the option can go on without a gap.
    const isHeld = sink.fromCommandLine && (own === null || idOf(info, name) !== `main.${OWN}`);
    const delivery = new Delivery({
      clock,
      open: isHeld ? () => Promise.reject(new Error(WITHOUT_OPTION)) : open,
      progress: this.#progressOf(info, name),
      changes: async (request) => (await find()).changes({ ...request, group: info.id }),
      sink: isHeld ? { ...sink, triesMax: 0 } : sink,
      source: { database: info.name, node: node.id, sink },
      place: { database: info.name, sinkId, directory },
      save: async (position, timeoutMs) => {
        if (!isCurrent(node.databases.knownForSinks().find(({ id }) => id === info.id))) return;
        // A user can still change the sink after the check above. `saveSinkPosition` therefore
        // saves only if the stored URL and position match `url` and `from`.
        const change = { id: info.id, name, url: sink.url, from: [saved, saving], to: position };
        saving = position;
        if (await node.databases.saveSinkPosition(change, timeoutMs)) saved = position;
      },
    });
    logger.info?.('Sending changes to a sink', { database: info.name, sink: name });
    return { key: keyOf(info, name), isCurrent, delivery, end, ended: delivery.run(end.signal) };
  }
}

function idOf(info: DatabaseInfo, name: string): string {
  return `${info.name}.${name}`;
}

function sinkOf({ settings }: DatabaseInfo, name: string): SinkSettings {
  return { url: '', ...DEFAULT_SINK, ...settings.sinks[name] };
}

/** Returns a key that changes whenever the sink's delivery must be restarted. */
function keyOf(info: DatabaseInfo, name: string): string {
  return JSON.stringify([info.id, { ...sinkOf(info, name), position: '' }]);
}
