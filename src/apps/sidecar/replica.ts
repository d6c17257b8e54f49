import { assert } from '../../base/pure/assert.ts';
import type { Random } from '../../base/pure/prng.ts';
import { foldName } from '../../base/pure/text.ts';
import type { AppFile } from './file/app-file.ts';
import { hideTriggers } from './file/hide-triggers.ts';
import { install, isInstalled } from './file/install.ts';
import { OUTBOX, VERSIONS, WAITING } from './file/layout.ts';
import { isSameSql } from './file/sql-text.ts';
import { ChangeLog } from './rows/change-log.ts';
import { hasCounter, moveCounter } from './rows/keys.ts';
import { writerOf } from './rows/lineage.ts';
import { Merge } from './rows/merge.ts';
import { BATCH, Outbox } from './rows/outbox.ts';
import { SCAN_START, type ScanPosition } from './rows/scan.ts';
import { Table } from './rows/table.ts';
import { Writes } from './rows/writes.ts';
import { followSchema } from './schema/capture.ts';
import { keyColumns } from './schema/columns.ts';
import { unbind } from './schema/match.ts';
import { listsMigrations, type TablePatterns } from './schema/objects.ts';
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

/** Which tables a replica has, and on which node. */
export interface ReplicaOptions extends TablePatterns {
  readonly node: string;
  readonly random: Random;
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
  /**
   * A random id attached to the rows that this sidecar sends. When the cluster sends those rows
   * back, the sidecar recognizes the id and skips them. The id is replaced after a schema change,
   * because the sidecar may then need the rows that it sent earlier, for example to refill a table
   * that was dropped.
   */
  sender: number;
  /**
   * Set when another connection has changed the schema. Such a change can be a sign that the
   * database file was restored from a backup.
   */
  mayBeRestored = false;
  readonly #options: ReplicaOptions;
  #replicatesDrops = false;
  #tracked: readonly Tracked[] = [];
  #revisions: readonly Revision[] = [];
  /** The tables whose changes are sent to the cluster, keyed by their local table id. */
  #sending: ReadonlyMap<number, Table> = new Map();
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
  /** The rows to compare with their versions when the change log is empty. */
  readonly #repeated: Writes['repeated'] = new Map();
  /** The clock before a transaction of which the change log still has a part; otherwise null. */
  #partStart: bigint | null = null;
  /** The last `schema_version` at which the sidecar's internal tables were found in the file. */
  #installedVersion: number | undefined;

  constructor(file: AppFile, options: ReplicaOptions) {
    this.file = file;
    this.log = new ChangeLog(file);
    this.outbox = new Outbox(file);
    this.#options = options;
    this.sender = this.#newSender();
  }

  /** Whether a replicated table is being scanned. */
  get isScanning(): boolean {
    return (
      this.scans.size > 0 &&
      [...this.#tables.values()].some(({ tracked }) => this.scans.has(tracked.slot))
    );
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
    const names = this.#tracked
      .filter(
        ({ object, stopped }) =>
          stopped !== null && object.sql?.startsWith('CREATE UNIQUE') === true,
      )
      .map(({ object }) => foldName(object.table));
    if (names.length === 0) return [];
    return this.#tracked
      .filter(({ object }) => names.includes(foldName(object.name)))
      .map(({ slot }) => slot);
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

  /** Creates or updates the triggers that record each table's writes in the change log. */
  async capture(): Promise<void> {
    if (this.#captured !== '' && this.#captured === this.#cookie()) return;
    this.#captured = await this.#changeSchema(() => {
      install(this.file);
      this.scan(followSchema(this.file, this.#options));
      this.#moveCounters(loadTracked(this.file).filter(hasCounter));
      return this.#cookie();
    });
  }

  /** Adds a scan of each table that has none. */
  scanAll(): void {
    this.scan(this.#tracked.flatMap(({ slot }) => (this.scans.has(slot) ? [] : [slot])));
  }

  /** Starts scanning tables for rows to replicate. `slots` are local table ids (default: all). */
  scan(slots: Iterable<number> = loadTracked(this.file).map(({ slot }) => slot)): void {
    for (const slot of slots) this.scans.set(slot, SCAN_START);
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
    const { file } = this;
    await this.#changeSchema(() => {
      const [first] = file.get('shards');
      const isNewSchema = first !== ids[0];
      for (const one of loadTracked(file)) {
        // A new cluster numbers the columns from 1. Lineages and digests refer to the old numbers.
        if (isNewSchema && one.columns.some(({ id }, at) => id !== at + 1))
          file.run(
            `UPDATE ${VERSIONS} SET lineage = NULL, digests = NULL WHERE slot = ?`,
            one.slot,
          );
        saveTracked(file, {
          ...(isNewSchema ? unbind(one) : one),
          needsResend: first !== undefined,
        });
      }
      // A file without versions cannot have missed a deletion.
      if (first === undefined) file.set('seen', Math.floor(file.clock.calendar()));
      // The new shards will assign new table ids. Discard the queued incoming and outgoing rows,
      // because they carry the old ids.
      if (isNewSchema)
        file.exec(`DELETE FROM ${VERSIONS} WHERE (slot, key) IN (SELECT slot, key FROM ${WAITING});
          DELETE FROM ${WAITING}; DELETE FROM ${OUTBOX}`);
      file.set('shards', ids);
      file.set('applied', []);
    });
    this.scan();
  }

  /**
   * Applies the cluster's schema changes to the file. Returns the file's own schema changes as
   * `proposals` for the cluster.
   */
  async reconcile(revisions: readonly Revision[], { lane, ...terms }: Terms): Promise<Reconciled> {
    const { node } = this.#options;
    this.#replicatesDrops = terms.replicatesDrops;
    const { cookie, ...outcome } = await this.#changeSchema(() => {
      const isRetry = this.#failed === this.#cookie();
      this.#failed = '';
      if (isRetry) {
        this.log.rewind();
        this.#collect(Infinity);
      }
      const reconciliation = new Reconciliation(this.file, revisions, {
        ...this.#options,
        ...terms,
      });
      const proposals = reconciliation.run().map((one) => ({ ...one, by: node }));
      const { recaptured, restored, failures } = reconciliation;
      this.scan(recaptured);
      this.#openTables(revisions);
      this.file.set('keys', lane === null ? null : { node, lane });
      this.#moveCounters(this.#tracked.filter(hasCounter));
      this.file.exec(`UPDATE ${WAITING} SET is_due = 0 WHERE slot IN (${this.disputed.join()})`);
      // The outbox (the send queue) holds back a transaction until its last write arrives from the
      // change log. That write may never arrive, because dropping a table can delete logged writes.
      // So if the log is empty, mark the transaction as complete.
      if (!this.log.observe()) this.outbox.end();
      if (restored.size > 0) this.#collect(Infinity);
      for (const slot of restored) forgetVersions(this.file, slot);
      const isDueAgain = reconciliation.needsEmptyLog && !isRetry;
      return { proposals, hasFailures: failures.size > 0, isDueAgain, cookie: this.#cookie() };
    });
    this.sender = this.#newSender();
    if (outcome.hasFailures) this.#failed = cookie;
    this.#captured = cookie;
    if (outcome.proposals.length === 0) this.#agreed = cookie;
    return outcome;
  }

  /**
   * Moves the local changes from the change log to the outbox (the queue of rows to send). Then
   * runs `work` in the same transaction. Returns false without running `work` if the schema has
   * changed, or if moving the changes takes too long.
   */
  async merge(work: (merge: Merge) => void): Promise<boolean> {
    const { file } = this;
    let hasBegun = false;
    const transaction = (): boolean => {
      if (!this.checkSchema()) return false;
      hasBegun = true;
      if (!this.#hasHiddenTriggers) this.#hideTriggers();
      this.outbox.trim();
      if (!this.#collect(file.clock.now() + COLLECT_MS)) return false;
      const writes = this.#newWrites();
      const merge = new Merge(file, { writes, revisions: this.#revisions, unscanned: this.scans });
      for (const [table, key] of this.#repeated.values()) {
        const present = this.#tables.get(table.revision.object);
        if (present === table) writes.correct(table, key);
        else if (present !== undefined) this.scan([present.tracked.slot]);
      }
      this.#repeated.clear();
      work(merge);
      merge.finish();
      assert(!this.log.observe(), () => 'A row from another node was recorded as a local write');
      this.#finish(writes);
      const [rows, createdMs] = [writes.outgoing, Math.floor(file.clock.calendar())];
      if (rows.length > 0) this.outbox.add({ rows, sender: this.sender, createdMs, isEnd: true });
      return true;
    };
    return await file.write(transaction).catch((error: unknown) => {
      // The file was rolled back but the in-memory state was not. Force a schema comparison, which
      // reloads that state from the file.
      if (hasBegun) this.#agreed = '';
      throw error;
    });
  }

  /**
   * Moves recorded local writes from the change log to the outbox (the queue of rows to send),
   * stopping at `deadline`. Returns whether the change log is now empty.
   */
  #collect(deadline: number): boolean {
    do {
      const taken = this.log.take(this.#sending);
      if (taken === null) return true;
      const { entries, isEnd } = taken;
      const writes = this.#newWrites(this.#partStart);
      for (const entry of entries) writes.logged(entry);
      this.#finish(writes);
      this.#partStart = isEnd ? null : writes.start;
      for (const [id, row] of writes.repeated) {
        if (this.#repeated.size < BATCH.rows) this.#repeated.set(id, row);
        else if (!this.#repeated.has(id)) this.scan([row[0].tracked.slot]);
      }
      const createdMs = entries[0]?.createdMs ?? Math.floor(this.file.clock.calendar());
      this.outbox.add({ rows: writes.outgoing, sender: this.sender, createdMs, isEnd });
    } while (this.file.clock.now() < deadline);
    return !this.log.observe();
  }

  #newWrites(start: bigint | null = null): Writes {
    const writer = writerOf(this.#options.node);
    return new Writes(this.file, { writer, replicatesDrops: this.#replicatesDrops }, start);
  }

  #finish({ clock, touched }: Writes): void {
    if (touched.size === 0) return;
    this.file.set('clock', String(clock));
    this.#moveCounters([...touched].filter((one) => one.hasCounter).map(({ tracked }) => tracked));
  }

  #moveCounters(tables: readonly Tracked[]): void {
    const lane = tables.length === 0 ? null : this.lane;
    if (lane !== null) for (const one of tables) moveCounter(this.file, one, lane);
  }

  #newSender(): number {
    const { random } = this.#options;
    return 1 + random.uint32() * 2 ** 14 + (random.uint32() >>> 18);
  }

  #changeSchema<T>(change: () => T): Promise<T> {
    return this.file.write(() => {
      this.#agreed = '';
      this.#hasHiddenTriggers = false;
      this.file.reloadSchema();
      const isForeign = this.#captured !== '' && this.#captured !== this.#cookie();
      this.mayBeRestored ||= isForeign;
      const result = change();
      // A table with an unchanged definition may have had a column dropped and added again.
      if (isForeign) this.scanAll();
      return result;
    });
  }

  #openTables(revisions: readonly Revision[]): void {
    this.#revisions = revisions;
    this.#tracked = loadTracked(this.file);
    // A list of applied migrations must not claim a change that the file or the cluster lacks.
    const isStopped = this.#tracked.some(({ stopped }) => stopped !== null);
    const tables = this.#tracked.flatMap((one) => {
      if (isStopped && listsMigrations(one.object.name)) return [];
      const revision = revisions[one.revision - 1];
      if (revision === undefined || keyColumns(revision.columns).length === 0) return [];
      // Include dropped tables, so that changes logged before the drop are still sent.
      const isKnown =
        one.object.sql === null
          ? one.columns.map(({ id }) => id).join() === revision.columns.map(({ id }) => id).join()
          : isSameSql(one.object.sql, revision.sql);
      return isKnown ? [new Table(this.file, one, revision)] : [];
    });
    this.#sending = new Map(tables.map((table) => [table.tracked.slot, table]));
    this.#listTables();
    this.log.rewind();
  }

  #listTables(): void {
    const running = [...this.#sending.values()].filter(({ tracked }) => tracked.stopped === null);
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
