import { assert } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Random } from '../../base/pure/prng.ts';
import { Follower } from './active/follow.ts';
import type { SidecarTenure } from './cluster/tenures.ts';
import type { AppFile } from './file/app-file.ts';
import { hideTriggers } from './file/hide-triggers.ts';
import { install, isInstalled } from './file/install.ts';
import { STATE, WAITING } from './file/layout.ts';
import { namesLoss, type Remembered } from './file/repair.ts';
import { switchShards } from './file/switch-shards.ts';
import type { ChangeLog } from './rows/change-log.ts';
import { Collector, type Role } from './rows/collector.ts';
import { hasCounter } from './rows/keys.ts';
import { Merge } from './rows/merge.ts';
import type { Outbox } from './rows/outbox.ts';
import { link } from './rows/references.ts';
import { rowWith } from './rows/row.ts';
import { SCAN_START, type ScanPosition } from './rows/scan.ts';
import type { Table } from './rows/table.ts';
import { followSchema } from './schema/capture.ts';
import { keptCounter } from './schema/keep-counter.ts';
import type { TablePatterns } from './schema/objects.ts';
import { disputedOf, openTables } from './schema/open-tables.ts';
import { type Policy, Reconciliation } from './schema/reconcile.ts';
import type { Revision } from './schema/revision.ts';
import {
  forgetVersions,
  loadTracked,
  saveTracked,
  sharedNames,
  type Tracked,
} from './schema/tracked.ts';

/** How long one transaction may spend moving recorded local writes to the send queue. */
const COLLECT_MS = 100;

/** The same for the only writer. It can send nothing until it has emptied the log once. */
const SOLE_COLLECT_MS = 1000;

const DROPPED = "another program has dropped the sidecar's tables";

/** A node counts as writing alone when it has received no row for this long. */
const ALONE_MS = 60_000;

/** The sidecar's own bookkeeping waits until the application has not written for this long. */
const QUIET_MS = 10_000;

/** Which tables a replica has, and on which node. */
export interface ReplicaOptions extends TablePatterns {
  readonly node: string;
  readonly random: Random;
  /** Reports a problem that the operator should know about, but that needs no retry. */
  readonly warn: (message: string, kind?: 'sidecar-loss') => void;
}

/** What the cluster has decided for this node. */
export interface Terms extends Pick<Policy, 'replicatesDrops' | 'isSettled'> {
  /** The node's lane of keys, or null. */
  readonly lane: number | null;
}

/** The result of `reconcile`. */
export interface Reconciled {
  readonly proposals: readonly Revision[];
  readonly hasFailures: boolean;
  /** Whether a second call can apply a change that has failed in this one. */
  readonly isDueAgain: boolean;
}

interface Compared {
  readonly reconciliation: Reconciliation;
  readonly proposals: readonly Revision[];
}

const KEEPS = { peer: null, standby: 'cluster', heir: 'local', writer: 'local' } as const;

/**
 * Manages the application's database file as a replica. This class never contacts the cluster.
 *
 * Triggers record each local write in a change log. The sidecar then takes the write from that log
 * and gives it a timestamp higher than any it has seen. A write is therefore newer than every row
 * that the application could have read before it.
 *
 * Rows from the cluster are merged into the file only while the change log is empty. This ensures
 * that the merge sees an up-to-date timestamp for every local row.
 */
export class FileReplica {
  readonly file: AppFile;
  readonly log: ChangeLog;
  readonly outbox: Outbox;
  /** The position of each unfinished table scan, by the table's slot (its id in this file). */
  readonly scans: Map<number, ScanPosition> = new Map();
  readonly collector: Collector;
  /**
   * Set when another connection has changed the schema. Such a change can be a sign that the
   * database file was restored from a backup.
   */
  mayBeRestored = false;
  role: Role = 'peer';
  /** Set when the sidecar has restored its own tables, until it has compared all rows. */
  isRepaired = false;
  /** When rows of other nodes were last applied, by `clock.now`. */
  receivedAt: number;
  /** Whether rows that disappear without a DELETE are deleted on all nodes. */
  replicatesDrops = false;
  /** The tables whose changes are sent to the cluster, keyed by their local table id. */
  sending: ReadonlyMap<number, Table> = new Map();
  readonly #options: ReplicaOptions;
  readonly #follower: Follower;
  /** Whether a table may have unlogged writes, and not only because some time has passed. */
  #mustScan = false;
  /** The rows of the table `STATE` after the last commit, in case a tool drops it. */
  #state: Remembered['state'] = [];
  #tracked: readonly Tracked[] = [];
  #revisions: readonly Revision[] = [];
  #tables: ReadonlyMap<number, Table> = new Map();
  /** The schema's fingerprint at the last update of the triggers that record local writes. */
  #captured = '';
  /**
   * The schema fingerprint from when the file's schema last matched the cluster's. Empty if the two
   * schemas must be compared again.
   */
  #agreed = '';
  /** The schema fingerprint after the last call to `reconcile`, if a migration failed in it. */
  #failed = '';
  #hasHiddenTriggers = false;
  /** The last `schema_version` at which the sidecar's internal tables were found in the file. */
  #installedVersion: number | undefined;

  constructor(file: AppFile, options: ReplicaOptions) {
    this.file = file;
    this.collector = new Collector(this, options.node);
    [this.log, this.outbox] = [this.collector.log, this.collector.outbox];
    this.#follower = new Follower(file, this.outbox);
    this.#options = options;
    const receivedMs = file.hasTable(STATE) ? file.get('received') : 0;
    const aloneMs = Math.max(0, file.clock.calendar() - receivedMs);
    this.receivedAt = file.clock.now() - aloneMs;
    this.collector.renewSender(options.random);
  }

  /** Whether a replicated table is being scanned. */
  get isScanning(): boolean {
    return (
      this.scans.size > 0 &&
      [...this.#tables.values()].some(({ tracked }) => this.scans.has(tracked.slot))
    );
  }

  /** Whether the outbox has got all that the application has written. */
  get isCollected(): boolean {
    return !this.collector.progress.isOpen && !this.#isUnscanned && !this.log.observe();
  }

  /** Whether `merge` is needed to complete the writer's last transaction. */
  get isEndDue(): boolean {
    return this.collector.progress.isOpen && !this.#isUnscanned;
  }

  /** This node's lane of keys, as stored in the file; null if it has none. */
  get lane(): number | null {
    const keys = this.file.get('keys');
    return keys?.node === this.#options.node ? keys.lane : null;
  }

  /** The tables for which rows are both sent and received, keyed by cluster-wide table id. */
  get tables(): ReadonlyMap<number, Table> {
    return this.#tables;
  }

  /** All schema objects of the file, as of the last call to `reconcile`. */
  get tracked(): readonly Tracked[] {
    return this.#tracked;
  }

  /** The local ids of the tables whose unique indexes conflict with the cluster's schema. */
  get disputed(): readonly number[] {
    return disputedOf(this.#tracked);
  }

  /** Whether the schema matches the cluster's. If not, call `reconcile` before exchanging rows. */
  get isAgreed(): boolean {
    return this.#agreed !== '';
  }

  /** Returns true if the file's schema matched the cluster's and has not changed since then. */
  checkSchema(): boolean {
    if (this.#agreed !== this.#cookie()) this.#agreed = '';
    return this.isAgreed;
  }

  /** Whether a commit that can wait is unlikely to disturb the application now. */
  mayTidy(): boolean {
    const { file } = this;
    if (!this.#writesAlone) return true;
    return file.clock.now() - this.collector.loggedAt >= QUIET_MS && !file.hasReaders();
  }

  /** Changes the role. `sent` says how far the cluster has the file's own tenure. */
  become(role: Role, sent: SidecarTenure | null): void {
    [this.role, this.#follower.sent] = [role, sent];
    // A writer that loses power must not forget batches of which it has sent a part.
    this.file.setDurable(role !== 'peer' && role !== 'standby');
  }

  /** Continues the file's tenure. Entries of the log that were sent are sent again, as newer. */
  async resume(tenure: SidecarTenure): Promise<void> {
    const { file } = this;
    const { clock } = this.collector;
    await file.write(() => {
      file.set('clock', String(tenure.clock > clock ? tenure.clock : clock));
      file.set('position', Math.max(file.get('position'), tenure.position));
    });
    this.outbox.continueAfter(tenure.position);
    [this.role, this.collector.progress.isOpen] = ['writer', true];
  }

  /** Creates or updates the triggers that record each table's writes in the change log. */
  async capture(): Promise<void> {
    if (this.#captured !== '' && this.#captured === this.#cookie()) return;
    this.#captured = await this.#changeSchema(() => {
      this.scan(followSchema(this.file, this.#options));
      this.collector.moveCounters(loadTracked(this.file).filter(hasCounter));
      return this.#cookie();
    });
  }

  /** Adds a scan of each table that has none. Nothing waits for these scans. */
  scanAll(): void {
    this.#mustScan = this.#isUnscanned;
    for (const { slot } of this.#tracked)
      if (!this.scans.has(slot)) this.scans.set(slot, SCAN_START);
  }

  /** Starts scanning tables for rows to replicate. `slots` are local table ids (default: all). */
  scan(slots: Iterable<number> = loadTracked(this.file).map(({ slot }) => slot)): void {
    for (const slot of slots) {
      this.scans.set(slot, SCAN_START);
      this.#mustScan = true;
    }
  }

  /** Makes a standby look at all rows of a table, and withdraw those that the cluster lacks. */
  suspect({ tracked }: Table): void {
    this.scan([tracked.slot]);
    this.#agreed = '';
  }

  /** Scans the rows that were skipped because of these migrations, whose own rows have arrived. */
  async scanMigrated(revisions: readonly number[]): Promise<void> {
    await this.merge(() => {
      for (const { tracked } of this.#tables.values()) {
        if (!revisions.includes(tracked.scanFrom)) continue;
        tracked.scanFrom = 0;
        saveTracked(this.file, tracked);
        this.scan([tracked.slot]);
      }
    });
  }

  /**
   * Switches to a new set of shards (the cluster databases that store the replicated rows). Every
   * row is sent again with its existing timestamp.
   */
  async useShards(ids: readonly string[]): Promise<void> {
    await this.#changeSchema(() => switchShards(this.file, ids));
    this.scan();
  }

  /**
   * Applies the cluster's schema changes to the file. Returns the file's own schema changes as
   * `proposals` for the cluster. Those of the only writer are final, and are in its outbox.
   */
  async reconcile(revisions: readonly Revision[], { lane, ...terms }: Terms): Promise<Reconciled> {
    const { node } = this.#options;
    this.replicatesDrops = terms.replicatesDrops;
    const { cookie, ...outcome } = await this.#changeSchema(() => {
      const isRetry = this.#failed === this.#cookie();
      this.#failed = '';
      if (isRetry && this.role === 'peer') {
        this.log.rewind();
        this.collector.collect(Infinity);
      }
      const policy: Policy = {
        ...this.#options,
        ...terms,
        keeps: KEEPS[this.role],
        keepsCounters: lane !== null,
      };
      const { reconciliation, proposals } =
        this.role === 'standby'
          ? this.#follow(revisions, policy)
          : this.#compare(revisions, policy);
      const { restored, failures, counted } = reconciliation;
      for (const name of counted) this.#options.warn(keptCounter(name));
      this.file.set('keys', lane === null ? null : { node, lane });
      this.#openTables(revisions);
      this.collector.moveCounters(this.#tracked.filter(hasCounter));
      this.file.exec(`UPDATE ${WAITING} SET is_due = 0 WHERE slot IN (${this.disputed.join()})`);
      // The outbox (the send queue) holds back a transaction until its last write arrives from the
      // change log. That write may never arrive, because dropping a table can delete logged writes.
      // So if the log is empty, mark the transaction as complete.
      if (this.role === 'peer' && !this.log.observe()) this.outbox.end();
      if (restored.size > 0) this.collector.collect(Infinity);
      for (const slot of restored) forgetVersions(this.file, slot);
      const isDueAgain = reconciliation.needsEmptyLog && !isRetry;
      return { proposals, hasFailures: failures.size > 0, isDueAgain, cookie: this.#cookie() };
    });
    this.collector.renewSender(this.#options.random);
    if (this.role === 'standby') this.scans.clear();
    if (outcome.hasFailures) this.#failed = cookie;
    this.#captured = cookie;
    if (outcome.proposals.length === 0) this.#agreed = cookie;
    return outcome;
  }

  /**
   * Queues the logged writes without writing to the file, and then runs `look` on the same
   * snapshot. Returns false, and does neither, if that needs `merge`. See ahead.ts.
   */
  readAhead(rowsMax: number, look: () => void = () => {}): boolean {
    if (!this.#writesAlone || !this.#hasHiddenTriggers) return false;
    if (this.role === 'writer' && this.#isUnscanned) return false;
    return this.file.read(() => {
      if (!this.checkSchema()) return false;
      try {
        if (!this.collector.collectAhead(rowsMax)) return false;
      } catch (error) {
        // The log still has all entries. A comparison of the schemas makes it start over.
        this.collector.forgetAhead();
        this.#agreed = '';
        throw error;
      }
      look();
      return true;
    });
  }

  /**
   * Moves the local changes from the change log to the outbox (the queue of rows to send). Then
   * runs `work` in the same transaction. Returns false without running `work` if the schema has
   * changed, or if moving the changes takes too long.
   */
  async merge(work: (merge: Merge) => void): Promise<boolean> {
    const { file, role, collector } = this;
    if (!this.checkSchema()) return false;
    return await this.#write(() => {
      if (role === 'standby' && this.log.observe()) this.#agreed = '';
      if (!this.checkSchema()) return false;
      if (!this.#hasHiddenTriggers) this.#hideTriggers();
      const collectMs = role === 'writer' ? SOLE_COLLECT_MS : COLLECT_MS;
      if (!collector.collect(file.clock.now() + collectMs)) return false;
      const writes = collector.newWrites();
      const merge = new Merge(file, { writes, revisions: this.#revisions, unscanned: this.scans });
      collector.correctRepeated(writes);
      work(merge);
      merge.finish();
      assert(!this.log.observe(), () => 'A row from another node was recorded as a local write');
      collector.finish(writes);
      const isEnd = role !== 'writer' || !this.#isUnscanned;
      if (role !== 'standby' && (writes.outgoing.length > 0 || this.isEndDue))
        collector.queue(writes.outgoing, { isEnd });
      return true;
    });
  }

  get #isUnscanned(): boolean {
    return this.#mustScan && this.isScanning;
  }

  get #writesAlone(): boolean {
    if (this.role !== 'peer') return this.role === 'writer';
    return this.file.clock.now() - this.receivedAt >= ALONE_MS;
  }

  /** Runs `work` in a write transaction, after storing what was read ahead. */
  async #write<T>(work: () => T): Promise<T> {
    const { file, collector } = this;
    let before = null as Collector['progress'] | null;
    try {
      const result = await file.write(() => {
        before = { ...collector.progress, repeated: new Map(collector.progress.repeated) };
        this.#storeAhead();
        const outcome = work();
        if (outcome === false && !isInstalled(file)) throw new QuorliteError('not-ready', DROPPED);
        this.outbox.finish();
        this.#state = file.all(`SELECT * FROM ${STATE}`);
        return outcome;
      });
      this.outbox.onCommit();
      collector.forgetAhead();
      return result;
    } catch (error) {
      if (before === null) throw error;
      // The file was rolled back but the in-memory state was not. Force a schema comparison, which
      // reloads the rest of that state from the file.
      collector.progress = before;
      this.#agreed = '';
      throw error;
    }
  }

  #storeAhead(): void {
    const { file, collector } = this;
    // After a change of the schema, all counters are moved anyway.
    const isSame = this.#captured === this.#cookie();
    if (!isSame && !isInstalled(file)) return;
    if (isSame || !collector.isRewound) return collector.storeAhead({ movesCounters: isSame });
    file.set('tenure', null);
    collector.forgetAhead();
  }

  #onRepair(warning: string): void {
    this.file.set('clock', String(this.collector.clock));
    this.isRepaired = true;
    this.#options.warn(warning, namesLoss(warning) ? 'sidecar-loss' : undefined);
  }

  /** Compares the schemas. The only writer queues its changes, which need no agreement. */
  #compare(revisions: readonly Revision[], policy: Policy): Compared {
    const reconciliation = new Reconciliation(this.file, revisions, policy);
    const tenure = this.role === 'writer' ? this.file.get('tenure') : null;
    const origin = { by: this.#options.node, ...(tenure === null ? {} : { tenure: tenure.term }) };
    const proposals = reconciliation.run().map((one) => ({ ...one, ...origin }));
    this.scan(reconciliation.recaptured);
    if (tenure !== null && proposals.length > 0)
      this.collector.queue(proposals.map(rowWith), { isEnd: false });
    return { reconciliation, proposals };
  }

  #follow(revisions: readonly Revision[], policy: Policy): Compared {
    const unscanned = this.#mustScan ? this.scans.keys() : [];
    this.collector.progress = { repeated: new Map(), partStart: null, isOpen: false };
    const reconciliation = this.#follower.reconcile({ revisions, policy, unscanned });
    return { reconciliation, proposals: [] };
  }

  #changeSchema<T>(change: () => T): Promise<T> {
    return this.#write(() => {
      this.#agreed = '';
      this.#hasHiddenTriggers = false;
      this.file.reloadSchema();
      const isForeign = this.#captured !== '' && this.#captured !== this.#cookie();
      this.mayBeRestored ||= isForeign;
      const warning = install(this.file, { state: this.#state, tracked: this.#tracked });
      if (warning !== null) this.#onRepair(warning);
      const result = change();
      // A table with an unchanged definition may have had a column dropped and added again.
      if (isForeign) this.scan();
      return result;
    });
  }

  #openTables(revisions: readonly Revision[]): void {
    this.#revisions = revisions;
    this.#tracked = loadTracked(this.file);
    const tables = openTables(this.file, this.#tracked, revisions);
    this.sending = new Map(tables.map((table) => [table.tracked.slot, table]));
    const [isPeer, hasLane] = [this.role === 'peer', this.lane !== null];
    const present = tables.filter(({ tracked }) => tracked.object.sql !== null);
    link(this.file, present, (one) => isPeer && one.generatesKeys && !(one.hasCounter && hasLane));
    this.#listTables();
    this.log.rewind();
  }

  #listTables(): void {
    const running = [...this.sending.values()].filter(({ tracked }) => tracked.stopped === null);
    this.#tables = new Map(running.map((table) => [table.revision.object, table]));
  }

  #hideTriggers(): void {
    hideTriggers(this.file, { shared: sharedNames(this.file), captures: false });
    for (const table of this.#tables.values()) {
      const refusal = this.file.attempt(() => table.check());
      if (refusal === null) continue;
      table.tracked.stopped = `the sidecar cannot write to this table (${refusal})`;
      saveTracked(this.file, table.tracked);
    }
    this.#listTables();
    this.#hasHiddenTriggers = true;
  }

  /**
   * Returns a fingerprint of the schema. The fingerprint changes when the schema does. It also
   * changes when the operator asks to resume the replication of a table.
   */
  #cookie(): string {
    const { file } = this;
    const versions = [file.number('PRAGMA schema_version'), file.number('PRAGMA user_version')];
    // The sidecar's internal tables are missing if the file was restored from a backup taken before
    // the sidecar first ran.
    if (versions[0] !== this.#installedVersion && !isInstalled(file)) return 'not installed';
    this.#installedVersion = versions[0];
    return JSON.stringify([versions, file.get('resume')]);
  }
}
