import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import { sleep } from '../../base/system/waiting.ts';
import { Succession } from './active/succession.ts';
import type { Choices } from './cluster/choices.ts';
import { type Delivery, Inbox } from './cluster/inbox.ts';
import { SETTINGS } from './cluster/layout.ts';
import { resumeFrom } from './cluster/order.ts';
import { Settings } from './cluster/settings.ts';
import type { Shards } from './cluster/shards.ts';
import { type Received, Store } from './cluster/store.ts';
import type { AppFile } from './file/app-file.ts';
import { FileReplica, type ReplicaOptions } from './replica.ts';
import { Barrier, endsOf, resolveNext } from './resolving.ts';
import { BATCH } from './rows/outbox.ts';
import type { Key, Row } from './rows/row.ts';
import { calendarOf } from './rows/version.ts';
import { scanNext } from './scanning.ts';
import { hasData, listsMigrations } from './schema/objects.ts';
import { latestOf, type Revision } from './schema/revision.ts';
import { markIncomplete } from './schema/tracked.ts';
import { Upkeep } from './upkeep.ts';

/** If a schema migration fails after running for time T, it is retried after T * RETRY_FACTOR. */
const RETRY_FACTOR = 20;

/** How long a dropped table may stay missing. A rebuild outside a transaction brings it back. */
const DROP_DELAY_MS = 1000;

/** How a file is replicated. */
export interface ReplicatorOptions extends ReplicaOptions {
  /** The choices that this node makes for the cluster when it starts; null to keep them. */
  readonly keys: Choices['keys'] | null;
  readonly drops: Choices['drops'] | null;
  /** Whether the node runs the application whenever it has the active copy. */
  readonly hasCommand: boolean;
  /** A transaction that changes more than this number of rows is replicated in several parts. */
  readonly transactionRows: number;
}

/**
 * Exchanges rows between one local SQLite file and the cluster. The work is divided into steps,
 * such as `send` and `receive`. Call them one at a time, in any order. Each step does a limited
 * amount of work and returns whether it found any. It is safe to repeat a failed step, and to kill
 * the process at any point.
 */
export class Replicator {
  readonly replica: FileReplica;
  /**
   * `sent` and `received` count rows since startup. `delayMs` is the replication lag of the most
   * recently received row.
   */
  readonly counts = { sent: 0, received: 0, delayMs: 0 };
  /**
   * For each shard, the index of the last log entry that was applied to the local file, or is held.
   * These indexes are also saved in the file, but the saved values may lag behind.
   */
  applied: readonly number[] = [];
  revisions: readonly Revision[] = [];
  readonly inbox: Inbox = new Inbox();
  readonly store: Store;
  readonly settings: Settings;
  readonly options: ReplicatorOptions;
  upkeep: Upkeep = new Upkeep(this);
  readonly succession: Succession = new Succession(this);
  readonly #file: AppFile;
  readonly #shards: Shards;
  /** The tables whose drop has been delayed once, by id. */
  readonly #dropped = new Set<number>();
  /** Schema changes proposed to the cluster. They are resent until the cluster responds. */
  #proposals: readonly Revision[] = [];
  #mayLackRevisions = true;
  /** The settings with which the schemas were last compared. */
  #terms = '';
  #retryAt = Infinity;
  #rowsMax: number;
  #copying: { readonly object: number; readonly shard: number; readonly after: Key | null } | null =
    null;
  readonly #barrier = new Barrier();

  constructor(file: AppFile, shards: Shards, options: ReplicatorOptions) {
    this.replica = new FileReplica(file, options);
    this.#file = file;
    this.#shards = shards;
    this.store = new Store(shards);
    this.settings = new Settings(this.store, options.node);
    this.options = options;
    this.#rowsMax = options.transactionRows;
  }

  /** Whether the file and the cluster agree on the schema, so that rows can be exchanged. */
  get isReady(): boolean {
    return this.applied.length > 0 && !this.#mayLackRevisions && this.replica.isAgreed;
  }

  /** The ids of the tables that are being copied from the cluster. */
  get incomplete(): readonly number[] {
    return this.#file.get('incomplete').filter((object) => this.replica.tables.has(object));
  }

  /**
   * Looks up the shards: the databases in the cluster that store this file's rows. Call this
   * periodically, because the set of shards can change.
   */
  async connect(): Promise<void> {
    await this.replica.capture();
    const ids = await this.#shards.open();
    if (ids.join() !== this.#file.get('shards').join()) {
      this.applied = [];
      await this.replica.useShards(ids);
    }
    if (this.replica.mayBeRestored && this.replica.role !== 'peer') this.applied = [];
    if (this.replica.mayBeRestored && this.applied.length > 0) {
      this.#readFrom(this.#file.get('applied'));
      this.#barrier.clear();
    }
    this.replica.mayBeRestored = false;
    if (this.#file.clock.now() >= this.#retryAt) this.#mayLackRevisions = true;
    if (this.applied.length > 0) return;
    [this.revisions, this.#proposals] = [[], []];
    this.#barrier.clear();
    this.inbox.clear();
    this.#mayLackRevisions = true;
    this.upkeep = new Upkeep(this);
    this.replica.scan();
    const indexes = await Promise.all(ids.map((_, shard) => this.store.prepare(shard)));
    await this.settings.register(this.options);
    this.revisions = await this.store.revisionsAfter(0);
    await this.succession.assess();
    const stored = this.#file.get('applied');
    if (this.#hasTenure) {
      const unsent = this.replica.outbox.revisionsAfter(this.succession.head?.position ?? 0);
      this.revisions = [...this.revisions, ...unsent];
    }
    if (stored.length === 0) await this.#beginCopy(indexes);
    else if (this.#hasTenure) this.applied = indexes;
    else if (this.#file.get('lacksLineages')) await this.#beginCopy(stored);
    else this.applied = stored;
  }

  /** Makes the next `agree` or `connect` start over, and give the file its role. */
  reconnect(): void {
    this.applied = [];
  }

  /** Applies the cluster's schema changes to the file, and proposes local ones to the cluster. */
  async agree(): Promise<boolean> {
    if (this.isReady && this.replica.checkSchema()) return false;
    await this.replica.capture();
    if (this.applied.length === 0 || this.replica.mayBeRestored) await this.connect();
    const { role } = this.replica;
    if (role === 'heir') return false;
    if (this.#proposals.length > 0) await this.#propose();
    if (role !== 'writer') await this.#readRevisions();
    if (this.applied.length === 0) return true;
    const { settings } = this;
    await settings.read();
    this.#terms = termsOf(settings);
    const isPeer = role === 'peer';
    const { clock } = this.#file;
    const start = clock.now();
    const { proposals, hasFailures, isDueAgain } = await this.replica.reconcile(this.revisions, {
      lane: isPeer && !this.options.hasCommand ? settings.lane : null,
      replicatesDrops: !isPeer || settings.choices.drops === 'replicate',
      isSettled: (revision) => isPeer && settings.isSettled(revision),
    });
    this.#retryAt = hasFailures ? start + RETRY_FACTOR * (clock.now() - start) : Infinity;
    this.#mayLackRevisions = this.replica.mayBeRestored || isDueAgain;
    if (role === 'writer') this.revisions = [...this.revisions, ...proposals];
    if (role === 'standby') [this.succession.hasCaughtUp, this.#copying] = [false, null];
    if (!isPeer) {
      if (proposals.length === 0) await this.save();
      return true;
    }
    const drops = proposals.filter((one) => one.sql === null && hasData(one));
    const isDelayed = drops.some(({ object }) => !this.#dropped.has(object));
    if (!isDelayed) this.#dropped.clear();
    for (const { object } of isDelayed ? drops : []) this.#dropped.add(object);
    if (isDelayed) await sleep(clock, DROP_DELAY_MS);
    else this.#proposals = proposals;
    if (!this.replica.tables.has(this.#copying?.object ?? 0)) this.#copying = null;
    if (proposals.length === 0) await this.save();
    return true;
  }

  /** Moves the application's newly logged changes to the queue of rows to send to the cluster. */
  async collect(): Promise<boolean> {
    const { replica } = this;
    if (!this.isReady || !(replica.log.observe() || replica.isEndDue)) return false;
    if (!replica.readAhead(this.#rowsMax)) await this.save();
    return true;
  }

  /** Records in the local SQLite file which changes have been sent and received so far. */
  async save(): Promise<void> {
    const applied = this.inbox.resumeFrom(this.applied);
    if (this.isReady) await this.replica.merge(() => this.#file.set('applied', applied));
  }

  /** Sends the next batch of queued local transactions to the cluster. */
  async send(): Promise<boolean> {
    const { outbox } = this.replica;
    const count = this.applied.length;
    const isPeer = this.replica.role === 'peer';
    const maySend = count > 0 && (isPeer || this.succession.term !== null);
    const unit = maySend ? outbox.next(this.#rowsMax) : null;
    if (unit === null) return false;
    try {
      if (!isPeer) await this.succession.send(unit);
      else if (unit.count > 0)
        await this.store.write(outbox.rowsOf(unit), {
          sender: unit.sender,
          node: this.options.node,
          count,
        });
    } catch (error) {
      // The write may have failed because it exceeded the shard's transaction size limit. Send half
      // as many rows next time.
      if (hasCode(error, 'sql') || hasCode(error, 'too-large'))
        this.#rowsMax = Math.ceil(unit.count / 2);
      throw error;
    }
    outbox.acknowledge(unit);
    this.counts.sent += unit.count;
    if (!unit.isCut) this.#rowsMax = this.options.transactionRows;
    else
      this.options.warn(
        `Too many changes for one transaction: replicating them in parts of ${unit.count} rows. ` +
          'Use --transaction-rows to set the maximum number of rows per transaction',
      );
    return true;
  }

  /**
   * Resolves when a shard has new changes for `receive`, or after a timeout of some seconds. It may
   * run concurrently with the other methods.
   */
  wait(shard: number): Promise<void> {
    return this.store.wait(shard, { after: this.applied[shard] ?? 0 });
  }

  /**
   * Applies the next turn of received transactions to the local file, after fetching more from
   * `shards` if none is left. Records how far each shard's log has been applied.
   */
  async receive(shards: readonly number[]): Promise<boolean> {
    if (!this.isReady) return false;
    const delivery = this.inbox.unfinished ?? (await this.#read(shards));
    if (delivery === null) return true;
    const { turns, through, held, overdue, hasRevisions } = delivery;
    const [rows = []] = turns;
    const isLast = turns.length <= 1;
    const resumed = isLast ? resumeFrom(through, held) : this.inbox.resumeFrom(this.applied);
    if (rows.length > 0 && !(await this.#apply(rows, resumed))) return true;
    this.inbox.onTurn(delivery);
    const writtenMs = calendarOf(rows.at(-1)?.time ?? 0n);
    if (writtenMs > 0) this.counts.delayMs = Math.round(this.#file.clock.calendar() - writtenMs);
    if (!isLast) return true;
    const hasMoved = through.join() !== this.applied.join();
    this.applied = through;
    for (const node of overdue)
      this.options.warn(
        `Applied a transaction of node ${node} in part: its rows in other shards are overdue`,
      );
    this.#mayLackRevisions ||= this.replica.role !== 'writer' && hasRevisions;
    return hasMoved;
  }

  /** Receives all that the cluster has now. Returns false if other steps must run first. */
  async catchUp(): Promise<boolean> {
    this.#barrier.set(await endsOf(this));
    const behind = (): readonly number[] => this.#barrier.behind(this.applied);
    const mayGoOn = (): boolean => this.isReady && this.incomplete.length === 0;
    while (mayGoOn() && behind().length > 0 && (await this.receive(behind())));
    const isLevel = mayGoOn() && behind().length === 0;
    this.#barrier.clear();
    return isLevel;
  }

  /** Copies one batch of rows from the cluster into a local table that may have missed changes. */
  async copy(): Promise<boolean> {
    const [first] = this.isReady ? this.incomplete : [];
    if (first === undefined) return false;
    this.succession.hasCaughtUp = false;
    const { object, shard, after } = this.#copying ?? { object: first, shard: 0, after: null };
    const rows = await this.store.page(shard, { object, after });
    const last = rows.at(-1);
    if (last !== undefined) {
      if (await this.#apply(rows, this.inbox.resumeFrom(this.applied)))
        this.#copying = { object, shard, after: last.key };
    } else if (shard + 1 < this.applied.length)
      this.#copying = { object, shard: shard + 1, after: null };
    else {
      const file = this.#file;
      await file.write(() =>
        file.set(
          'incomplete',
          file.get('incomplete').filter((id) => id !== object),
        ),
      );
      this.#copying = null;
    }
    return true;
  }

  /**
   * Scans the next batch of rows for changes that no trigger logged. Does nothing while tables are
   * being copied from the cluster, to avoid sending rows that the cluster already has.
   */
  async scan(): Promise<boolean> {
    const outcome = await scanNext(this, this.#rowsMax);
    // A comparison of the schemas stops a table whose rows have disappeared without a DELETE.
    this.#mayLackRevisions ||= outcome === 'lacks-rows';
    return outcome !== 'idle';
  }

  /**
   * Tries again to apply the received rows that were set aside because they violated a constraint.
   * Before that, it applies the outstanding changes of all shards to the local file.
   */
  resolve(): Promise<boolean> {
    return resolveNext(this, this.#barrier);
  }

  /** Reports to the cluster, prunes, and looks for orphans, when these are due. */
  maintain(): Promise<boolean> {
    return this.upkeep.step();
  }

  /** Prepares the file for a term of the active copy, or ends one. */
  succeed(): Promise<boolean> {
    return this.succession.step();
  }

  get #hasTenure(): boolean {
    return this.replica.role === 'writer' || this.replica.role === 'heir';
  }

  async #propose(): Promise<void> {
    await this.store.propose(this.#proposals).catch(async (error: unknown) => {
      if (!hasCode(error, 'sql') || (await this.succession.keepsRole())) throw error;
    });
    this.#proposals = [];
  }

  /** Fetches the next transactions. Returns null if the file needs a copy or another role first. */
  async #read(shards: readonly number[]): Promise<Delivery | null> {
    const { role } = this.replica;
    const sender = role === 'writer' ? null : this.replica.collector.sender;
    const applied = [...this.applied];
    const batches: Received[] = [];
    for (const shard of shards) {
      const after = applied[shard] ?? 0;
      try {
        const batch = await this.store.receive(shard, { after, sender });
        if (batch.tenure !== null && !this.succession.observe(batch.tenure)) {
          this.reconnect();
          return null;
        }
        if (batch.isCaughtUp) this.#barrier.onCaughtUp(shard);
        applied[shard] = batch.through;
        batches.push(batch);
      } catch (error) {
        if (!hasCode(error, 'not-kept')) throw error;
        const index = await this.store.prepare(shard);
        // The changes that are gone may have begun another tenure.
        if (!(await this.succession.keepsRole())) return null;
        if (role === 'writer') this.applied = this.applied.with(shard, index);
        else await this.#beginCopy(this.inbox.resumeFrom(this.applied).with(shard, index));
        return null;
      }
    }
    if (batches.some(({ news }) => news.has(SETTINGS))) await this.#readSettings();
    return this.inbox.deliveryOf(batches, {
      through: applied,
      nowMs: this.#file.clock.now(),
      isPeer: role === 'peer',
      turnRows: Math.min(BATCH.rows, this.options.transactionRows),
    });
  }

  /** Makes reading continue after other log indexes. */
  #readFrom(applied: readonly number[]): void {
    this.applied = applied;
    this.inbox.clear();
    this.#copying = null;
  }

  /**
   * Writes received rows to the local file. Returns false, without writing them, if the file's
   * schema must first be synchronized with the cluster's schema.
   */
  async #apply(rows: readonly Row[], applied: readonly number[]): Promise<boolean> {
    const isKnown = (): boolean => rows.every(({ revision }) => revision <= this.revisions.length);
    if (!isKnown()) {
      await this.#readRevisions();
      if (this.applied.length > 0 && !isKnown())
        throw new QuorliteError(
          'corrupt',
          'Cannot apply a replicated row: the cluster has no record of the schema it uses',
        );
    }
    // A row that lists a migration must not be applied before the migration's schema changes.
    const numbers = [...new Set(rows.map(({ revision }) => revision))];
    if (
      this.isReady &&
      numbers.some((one) => listsMigrations(this.revisions[one - 1]?.name ?? ''))
    ) {
      const { length } = this.revisions;
      if ((await this.store.revisionsAfter(length)).length > 0) this.#mayLackRevisions = true;
    }
    while (this.isReady) {
      const isDone = await this.replica.merge((merge) => {
        const missed = new Set<number>();
        for (const row of rows) {
          const table = this.replica.tables.get(row.object);
          if (table === undefined) missed.add(row.object);
          else if (this.replica.role === 'standby') merge.follow(table, row);
          else if (this.replica.role === 'writer') merge.learn(table, row);
          else merge.receive(table, row);
        }
        if (missed.size > 0) markIncomplete(this.#file, missed);
        this.#file.set('applied', applied);
        this.#file.set('received', Math.floor(this.#file.clock.calendar()));
      });
      if (isDone) {
        this.counts.received += rows.length;
        this.replica.receivedAt = this.#file.clock.now();
        return true;
      }
      await this.send();
    }
    return false;
  }

  /**
   * Schedules a full copy of all tables from the cluster. `applied` holds a log index for each
   * shard. The copy covers the changes up to that index, and later changes are received as usual.
   */
  async #beginCopy(applied: readonly number[]): Promise<void> {
    if (!(await this.#readRevisions())) return;
    await this.#file.write(() => {
      const tables = [...latestOf(this.revisions).values()].filter(
        ({ kind, sql }) => kind === 'table' && sql !== null,
      );
      markIncomplete(
        this.#file,
        tables.map(({ object }) => object),
      );
      this.#file.set('applied', applied);
      this.#file.set('lacksLineages', false);
    });
    this.#readFrom(applied);
  }

  /** Reads the settings. If they affect the schema, it is compared again. */
  async #readSettings(): Promise<void> {
    await this.settings.read();
    if (this.replica.role !== 'peer') return;
    const hasFailures = this.#retryAt < Infinity;
    this.#mayLackRevisions ||= hasFailures || this.#terms !== termsOf(this.settings);
  }

  /** Returns false if the revisions show that the file needs another role. */
  async #readRevisions(): Promise<boolean> {
    this.#mayLackRevisions = true;
    const newer = await this.store.revisionsAfter(this.revisions.length);
    const isOutdated =
      this.replica.role === 'peer' && newer.some(({ tenure }) => tenure !== undefined);
    if (isOutdated) this.reconnect();
    else this.revisions = [...this.revisions, ...newer];
    return !isOutdated;
  }
}

function termsOf({ choices, lane }: Settings): string {
  return JSON.stringify([choices, lane]);
}
