// Decides what a file is to its cluster, and prepares it for a term of the active copy.
//
// - The file of the newest tenure continues it, so its unsent changes are kept: nothing came later.
// - Every other file is a standby. It sends nothing, and withdraws what the cluster lacks.
// - A standby begins a tenure only in a term whose fence is in place, after it has received all.
// - No tenure begins after one that stops within a transaction, unless its node was removed.

import { must } from '../../../base/pure/assert.ts';
import { hasCode, QuorliteError } from '../../../base/pure/errors.ts';
import type { Change } from '../../../cluster/catalog/ask.ts';
import { COUNTERS } from '../cluster/layout.ts';
import {
  CLOSE_SHARD,
  counterOf,
  FIRST_TENURE,
  laterOf,
  markOf,
  SELECT_TENURES,
  type SidecarTenure,
  tenuresOf,
} from '../cluster/tenures.ts';
import { LOG, WAITING } from '../file/layout.ts';
import { raiseCounter, readCounters } from '../rows/keys.ts';
import type { Unit } from '../rows/outbox.ts';
import { saveTracked } from '../schema/tracked.ts';
import type { Upkept } from '../upkeep.ts';

/** How long a standby that has just started leaves the term to the node that has written last. */
const HEIR_MS = 3000;

/**
 * What the node's supervisor asks of the sidecar. `check` succeeds if this node may claim a term.
 * After `begin`, the command may start. `end` follows its exit, and sends everything.
 */
export type Request =
  | { readonly kind: 'check'; readonly hosts: readonly string[] }
  | { readonly kind: 'begin'; readonly term: number }
  | { readonly kind: 'end' };

/** What a succession needs of a `Replicator`, which explains the members. */
export interface Succeeding extends Upkept {
  readonly options: Upkept['options'] & { readonly hasCommand: boolean };
  catchUp(): Promise<boolean>;
  reconnect(): void;
  save(): Promise<void>;
}

interface Asked extends PromiseWithResolvers<void> {
  readonly request: Request;
  /** Whether the tenures have been read since the request arrived. */
  isInformed: boolean;
}

/** The share of one sidecar in running the application on one node at a time. */
export class Succession {
  /** The newest state of the newest tenure; null while all nodes write. */
  head: SidecarTenure | null = null;
  /** The term in which this file may send; null if there is none. */
  term: number | null = null;
  /** Whether a standby has caught up since it last copied rows or changed its schema. */
  hasCaughtUp = false;
  readonly #replicator: Succeeding;
  #asked: Asked | null = null;
  /** When this sidecar first reached its cluster, by `clock.now`. */
  #joinedAt = Infinity;
  /** The counters that the cluster is known to have, by the id of the table. */
  #counters: ReadonlyMap<number, bigint> = new Map();

  constructor(replicator: Succeeding) {
    this.#replicator = replicator;
  }

  /** Whether a standby's file is as the application had it after one of its transactions. */
  get isLevel(): boolean {
    const { isReady, incomplete, replica } = this.#replicator;
    if (!this.hasCaughtUp || !isReady || this.head?.isWhole !== true) return false;
    return incomplete.length === 0 && replica.file.number(`SELECT 1 FROM ${WAITING}`) === 0;
  }

  /** Resolves when `step` has fulfilled the request. A later request rejects an earlier one. */
  ask(request: Request): Promise<void> {
    this.#asked?.reject(new QuorliteError('stopping', 'the request was given up'));
    this.#asked = { ...Promise.withResolvers<void>(), request, isInformed: false };
    return this.#asked.promise;
  }

  /** Gives the file its role. Call it after reading the revisions, which may be another's. */
  async assess(): Promise<void> {
    const { replica, store, options } = this.#replicator;
    const { file } = replica;
    const tenures = tenuresOf(await store.read(0, SELECT_TENURES));
    const own = file.get('tenure');
    const sent = tenures.find(({ node, term }) => node === own?.node && term === own.term) ?? null;
    this.head = tenures[0] ?? null;
    this.#joinedAt = Math.min(this.#joinedAt, file.clock.now());
    // A file that has lost commits, or was restored, lacks changes that it has sent.
    const reached = file.get('position') + file.number(`SELECT max(id) FROM ${LOG}`);
    const continues = sent === this.head && sent?.node === options.node && reached >= sent.position;
    if (continues) replica.become(replica.role === 'writer' ? 'writer' : 'heir', sent);
    else replica.become(this.head === null ? 'peer' : 'standby', sent);
    if (!continues) this.term = null;
  }

  /** Notes a state that the first shard's changes show. Returns false if the role is outdated. */
  observe(tenure: SidecarTenure): boolean {
    const isNewer = tenure.term > (this.head?.term ?? -1);
    this.head = laterOf(this.head, tenure);
    this.hasCaughtUp &&= tenure.isWhole;
    return !isNewer || this.#replicator.replica.role === 'standby';
  }

  /** Does the next part of the work that is due. Returns whether more may follow at once. */
  async step(): Promise<boolean> {
    const asked = this.#asked;
    try {
      const isBusy = await this.#keepUp();
      if (asked === null || !(await this.#fulfil(asked))) return isBusy;
      asked.resolve();
    } catch (error) {
      // A sidecar that ends its term keeps trying for as long as its supervisor waits.
      if (asked === null || asked.request.kind === 'end') throw error;
      asked.reject(error);
    }
    if (this.#asked === asked) this.#asked = null;
    return true;
  }

  /** Sends a unit of the writer's outbox. */
  async send(unit: Unit): Promise<void> {
    const { replica, store } = this.#replicator;
    const counters = readCounters(replica.file, replica.tables.values());
    const raised = [...counters].filter(([object, now]) => now !== this.#counters.get(object));
    const tenure = this.#now({ position: unit.ids.at(-1) ?? 0, isWhole: !unit.isCut });
    const marks = [markOf(tenure), ...raised.map(([object, now]) => counterOf(object, now))];
    const writer = must(this.term, () => 'A file sends without a term');
    await store.append(replica.outbox.rowsOf(unit), { marks, writer }).catch((error: unknown) => {
      if (hasCode(error, 'forbidden') && this.term === writer) this.term = null;
      throw error;
    });
    [this.head, this.#counters] = [tenure, counters];
  }

  async #keepUp(): Promise<boolean> {
    const { replica, applied } = this.#replicator;
    if (applied.length === 0) return false;
    if (replica.role === 'peer') return await this.#reportReady();
    if (replica.role === 'standby') return !this.isLevel && (await this.#level(false));
    return replica.role === 'heir' && !(await this.keepsRole());
  }

  async #fulfil(asked: Asked): Promise<boolean> {
    const { request } = asked;
    if (request.kind === 'end') return await this.#end();
    const { replica, applied } = this.#replicator;
    if (applied.length === 0) throw waits('the sidecar is starting');
    if (!asked.isInformed && !(await this.keepsRole())) throw waits('another node has written');
    if (!asked.isInformed) this.hasCaughtUp &&= request.kind === 'check';
    asked.isInformed = true;
    if (replica.role === 'peer') {
      if (request.kind === 'check') await this.#closeShards(request.hosts);
      throw waits('the sidecar is starting');
    }
    if (replica.role === 'standby') await this.#requireFit();
    if (replica.role === 'standby' && request.kind === 'check') await this.#letHeirGoFirst();
    if (request.kind !== 'begin') return true;
    if (replica.role === 'standby') return await this.#beginTenure(request.term);
    if (replica.role === 'heir') await replica.resume(must(this.head, () => 'No tenure'));
    this.term = request.term;
    return this.#isSent;
  }

  /** Whether the cluster has all of the file. */
  get #isSent(): boolean {
    const { isReady, replica } = this.#replicator;
    return isReady && replica.checkSchema() && replica.isCollected && replica.outbox.isEmpty;
  }

  /** Reads the newest tenure. If the file needs another role, starts over and returns false. */
  async keepsRole(): Promise<boolean> {
    const { store } = this.#replicator;
    const [head] = tenuresOf(await store.read(0, SELECT_TENURES));
    if (head === undefined || this.observe(head)) return true;
    this.#replicator.reconnect();
    return false;
  }

  /** Before the first tenure, each node says when the cluster has all that its file had. */
  async #reportReady(): Promise<boolean> {
    const { options, settings, incomplete, replica } = this.#replicator;
    if (!options.hasCommand || settings.reported('ready', options.node) !== null) return false;
    if (!this.#isSent || incomplete.length > 0 || this.#stopped.length > 0) return false;
    if (replica.file.number(`SELECT 1 FROM ${WAITING}`) === 1) return false;
    await this.#replicator.save();
    await settings.report({ ready: 1 });
    return true;
  }

  async #closeShards(hosts: readonly string[]): Promise<void> {
    const { store, settings, applied } = this.#replicator;
    await settings.read();
    const late = hosts.filter((id) => settings.reported('ready', id) === null);
    if (late.length > 0)
      throw waits(`the sidecar of ${late.join(', ')} has no command, or has not yet sent its file`);
    for (let shard = 1; shard < applied.length; shard++) await store.commit(shard, [CLOSE_SHARD]);
    await store.commit(0, [[...CLOSE_SHARD, markOf(FIRST_TENURE)]]);
    this.#replicator.reconnect();
  }

  get #stopped(): readonly string[] {
    const { tracked } = this.#replicator.replica;
    return tracked.flatMap(({ stopped, object }) => (stopped === null ? [] : [object.name]));
  }

  async #requireFit(): Promise<void> {
    const { store, incomplete, replica } = this.#replicator;
    const { node, isWhole } = this.head ?? FIRST_TENURE;
    if (!isWhole && (await store.members()).some(({ id }) => id === node))
      throw waits(
        `node ${node} has sent only a part of a large transaction. ` +
          'Start it again, or remove it from the cluster to go on with that part',
      );
    if (!replica.isAgreed || incomplete.length > 0) throw waits('the file is being copied');
    if (this.#stopped.length > 0) throw waits(`${this.#stopped.join(', ')} cannot be replicated`);
  }

  /** After a restart of all nodes, the one that has written last may have unsent changes. */
  async #letHeirGoFirst(): Promise<void> {
    const { store, replica, options } = this.#replicator;
    const { node } = this.head ?? FIRST_TENURE;
    if (node === options.node || replica.file.clock.now() - this.#joinedAt >= HEIR_MS) return;
    if ((await store.members()).some(({ id, version }) => id === node && version !== ''))
      throw waits(`node ${node} has run the application last, and may continue`);
  }

  /** Receives all that the cluster has. With `takesPart`, that may end within a transaction. */
  async #level(takesPart: boolean): Promise<boolean> {
    const { isReady, incomplete, replica } = this.#replicator;
    const isFinal = (): boolean => takesPart || this.head?.isWhole === true;
    if (!isReady || incomplete.length > 0 || !isFinal()) return false;
    this.hasCaughtUp = false;
    await this.keepsRole();
    if (!(await this.#replicator.catchUp()) || !isFinal()) return true;
    const { file, tables } = replica;
    this.hasCaughtUp = await replica.merge((merge) => {
      file.exec(`UPDATE ${WAITING} SET is_due = 1`);
      merge.resolve(tables);
      for (const { tracked } of tables.values()) {
        tracked.scanFrom = 0;
        saveTracked(file, tracked);
      }
    });
    return true;
  }

  async #beginTenure(term: number): Promise<boolean> {
    const { replica, store, options } = this.#replicator;
    const { file } = replica;
    await this.#level(true);
    if (!this.hasCaughtUp || file.number(`SELECT 1 FROM ${WAITING}`) === 1) return false;
    await this.#requireFit();
    const stored = await store.read(0, [`SELECT object, counter FROM ${COUNTERS}`]);
    const tenure = { node: options.node, term };
    // The file names its tenure first. If the cluster never hears of it, it has no changes to lose.
    file.setDurable(true);
    const isDone = await replica.merge(() => {
      for (let at = 0; at < stored.length; at += 2) {
        const table = replica.tables.get(Number(stored[at]));
        if (table?.hasCounter === true) raiseCounter(file, table, BigInt(String(stored[at + 1])));
      }
      file.set('tenure', tenure);
    });
    if (!isDone) return false;
    const head = this.#now({ position: file.get('position'), isWhole: true });
    const marks: Change[] = [markOf(head)];
    await store.append([], { marks, writer: term }).catch((error: unknown) => {
      this.#replicator.reconnect();
      throw error;
    });
    [this.head, this.term, this.#counters] = [head, term, new Map()];
    replica.become('writer', head);
    return true;
  }

  async #end(): Promise<boolean> {
    if (this.term === null) return true;
    if (!this.#isSent) return false;
    await this.#replicator.save();
    if (this.#isSent) this.term = null;
    return this.term === null;
  }

  #now(state: Pick<SidecarTenure, 'position' | 'isWhole'>): SidecarTenure {
    const { file, collector } = this.#replicator.replica;
    const tenure = must(file.get('tenure'), () => 'The file has no tenure');
    return { ...tenure, ...state, clock: collector.clock, sentMs: collector.loggedMs };
  }
}

function waits(reason: string): QuorliteError {
  return new QuorliteError('not-ready', reason);
}
