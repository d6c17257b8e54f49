import type { Clock } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { sleep } from '../../base/system/waiting.ts';
import { DEFAULT_SINK, type SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { RunningNode } from '../catalog/node-options.ts';
import type { DatabaseInfo } from '../catalog/registry.ts';
import { Delivery, type DeliveryStatus } from './delivery.ts';
import type { OpenTarget } from './target.ts';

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

  /** Runs until `signal` is aborted and all deliveries have stopped. Never rejects. */
  async run(node: RunningNode, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const wanted = await this.#findWanted(node).catch((error: unknown) => {
        this.#options.logger.debug?.('Cannot determine which sinks this node should deliver to', {
          reason: messageOf(error),
        });
        return null;
      });
      if (wanted !== null) this.#follow(node, wanted);
      const hasSinks =
        this.#options.own !== null ||
        node.databases.known().some(({ settings }) => Object.keys(settings.sinks).length > 0);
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
    for (const info of node.databases.known()) {
      const names = Object.keys(info.settings.sinks);
      const isOwn = info.name === 'main' && this.#options.own !== null && !names.includes(OWN);
      if (names.length === 0 && !isOwn) continue;
      const database = await node.databases.find(info.name);
      const leader = database.leader();
      // A database without a leader may have been closed for being idle. Reopen it, because it may
      // still have changes to deliver.
      if (leader === null) {
        await database.caughtUp(STEP_MS).catch((error: unknown) => {
          // Continue, so that a database without a leader does not block the sinks of the others.
          const fields = { database: info.name, reason: messageOf(error) };
          this.#options.logger.debug?.('Cannot reopen a database to send changes to sinks', fields);
        });
      }
      if (leader?.id !== node.id) continue;
      if (isOwn) await this.#configure(node, OWN, this.#options.own ?? {});
      for (const name of names) wanted.set(`${info.name}.${name}`, [info, name]);
    }
    return wanted;
  }

  #follow(node: RunningNode, wanted: ReadonlyMap<string, readonly [DatabaseInfo, string]>): void {
    // Read the settings again, because the sink positions in `wanted` may be outdated by now.
    const known = new Map(node.databases.known().map((info) => [info.name, info]));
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
    const { clock, directory, logger, open } = this.#options;
    const sink = sinkOf(info, name);
    const end = new AbortController();
    const find = async () => node.databases.find(info.name);
    // The position that is known to be saved, and the one whose save has not been confirmed.
    let [saved, saving] = [sink.position, sink.position];
    const isCurrent = (current: DatabaseInfo | undefined): boolean => {
      const settings = current?.settings.sinks[name];
      return settings !== undefined && [saved, saving].includes(settings.position ?? '');
    };
    const delivery = new Delivery({
      clock,
      open,
      changes: async (request) => (await find()).changes({ ...request, group: info.id }),
      sink,
      source: { database: info.name, node: node.id, sink },
      place: { database: info.name, sinkId: `${info.id}/${name}`, directory },
      save: async (position, timeoutMs) => {
        if (!isCurrent(node.databases.known().find((known) => known.id === info.id))) return;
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

  async #configure(node: RunningNode, name: string, sink: Partial<SinkSettings>): Promise<void> {
    await node.databases.configure('main', { sinks: { [name]: sink } }, STEP_MS);
  }
}

function sinkOf({ settings }: DatabaseInfo, name: string): SinkSettings {
  return { url: '', ...DEFAULT_SINK, ...settings.sinks[name] };
}

/** Returns a key that changes whenever the sink's delivery must be restarted. */
function keyOf(info: DatabaseInfo, name: string): string {
  return JSON.stringify([info.id, { ...sinkOf(info, name), position: '' }]);
}
