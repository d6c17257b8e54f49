import type { Clock } from '../../base/pure/clock.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { Scope } from '../../base/system/scope.ts';
import { DEFAULT_SINK, type SinkSettings } from '../../sqlite/request/sink-settings.ts';
import { MAIN } from '../catalog/names.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { DatabaseRegistry } from '../local/registry.ts';
import type { OpenTarget } from '../targets/target.ts';
import { Delivery, type DeliveryOptions, type DeliveryStatus } from './delivery.ts';
import { Progress } from './progress.ts';

/** The name of the sink that comes from the node's startup configuration. */
export const OWN_SINK = 'cdc';

const WITHOUT_OPTION =
  'The sink comes from --cdc-config, but the leader runs without that option. Add the option, ' +
  'remove the sink, or set its "fromCommandLine" to false';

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

type Row = Pick<DatabaseRecord, 'id' | 'settings'>;

/** A database that this node leads. */
export interface LedDatabase {
  readonly node: string;
  readonly databases: Pick<DatabaseRegistry, 'main' | 'saveSinkPosition'>;
  /** Returns the newest row of the database. */
  readonly row: () => Row | undefined;
  /** Returns a reader of its changes, which calls `onClosed` if the database leaves the memory. */
  readonly feed: (onClosed: () => void) => DeliveryOptions['changes'];
}

interface Running {
  /** Whether the sink is the same, and its stored position has been changed only by `delivery`. */
  readonly isCurrent: (row: Row | undefined) => boolean;
  readonly delivery: Delivery;
  readonly scope: Scope;
  readonly ended: Promise<void>;
}

/** One sink of one database. It has a delivery while this node leads the database. */
export class Sink {
  readonly progress: Progress;
  readonly #options: SinksOptions;
  readonly #database: string;
  readonly #name: string;
  #running: Running | null = null;
  /** The settings of the last delivery. The same are not logged again after each sleep. */
  #key = '';

  constructor(options: SinksOptions, names: { readonly database: string; readonly sink: string }) {
    this.progress = new Progress(options.logger, names);
    this.#options = options;
    this.#database = names.database;
    this.#name = names.sink;
  }

  get delivery(): DeliveryStatus | null {
    return this.#running?.delivery.status ?? null;
  }

  /** Starts a delivery, or stops one that is outdated. A later call then starts the next. */
  deliver(row: Row, led: LedDatabase): void {
    if (this.#running === null) this.#running = this.#start(row, led);
    else if (!this.#running.isCurrent(row)) this.#running.scope.stop();
  }

  /** Resolves when the delivery has saved its position and ended. */
  async stop(): Promise<void> {
    this.#running?.scope.stop();
    await this.#running?.ended;
  }

  #start(row: Row, led: LedDatabase): Running {
    const { clock, directory, logger, open, own } = this.#options;
    const database = this.#database;
    const name = this.#name;
    const sink = sinkOf(row, name);
    const key = keyOf(row, name);
    const scope = new Scope({ clock, logger });
    // The position that is known to be saved, and the one whose save has not been confirmed.
    let saved = sink.position;
    let saving = sink.position;
    const hasOwnPosition = (now: Row | undefined): now is Row => {
      const settings = now?.settings.sinks[name];
      return settings !== undefined && [saved, saving].includes(settings.position ?? '');
    };
    const { clusterId } = led.databases.main.status();
    const sinkId = JSON.stringify([clusterId, row.id, name, sink.stamp]);
    // The sink keeps its position, so that a leader with the option can go on without a gap.
    const isHeld = sink.fromCommandLine && (own === null || database !== MAIN || name !== OWN_SINK);
    const delivery = new Delivery({
      clock,
      scope,
      open: isHeld ? () => Promise.reject(new Error(WITHOUT_OPTION)) : open,
      progress: this.progress,
      changes: led.feed(() => scope.stop()),
      sink: isHeld ? { ...sink, triesMax: 0 } : sink,
      source: { database, node: led.node, sink },
      place: { database, sinkId, directory },
      save: async (position, timeoutMs) => {
        if (!hasOwnPosition(led.row())) return;
        // A user can still change the sink after the check above. `saveSinkPosition` therefore
        // saves only if the stored URL and position match `url` and `from`.
        const change = { id: row.id, name, url: sink.url, from: [saved, saving], to: position };
        saving = position;
        if (await led.databases.saveSinkPosition(change, timeoutMs)) saved = position;
      },
    });
    if (key !== this.#key) logger.info?.('Sending changes to a sink', { database, sink: name });
    this.#key = key;
    const ended = delivery.run(scope.signal).then(() => void (this.#running = null));
    const isCurrent = (now: Row | undefined): boolean =>
      hasOwnPosition(now) && keyOf(now, name) === key;
    return { isCurrent, delivery, scope, ended };
  }
}

/** Returns the complete settings of a sink. */
export function sinkOf({ settings }: Row, name: string): SinkSettings {
  return { url: '', ...DEFAULT_SINK, ...settings.sinks[name] };
}

/** Returns a key that changes whenever the sink's delivery must be restarted. */
function keyOf(row: Row, name: string): string {
  return JSON.stringify([row.id, { ...sinkOf(row, name), position: '' }]);
}
