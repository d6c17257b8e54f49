import { must } from '../../../base/pure/assert.ts';
import { foldName } from '../../../base/pure/text.ts';
import type { AppFile } from '../file/app-file.ts';
import { type FileState, type Keep, LOG } from '../file/layout.ts';
import { Table } from '../rows/table.ts';
import { followSchema } from './capture.ts';
import { keyColumns } from './columns.ts';
import { keepCounter } from './keep-counter.ts';
import { misfitsOf, saveLosses } from './losses.ts';
import { bind, type Match, match } from './match.ts';
import { create, fillIndex, rebuild, rename, reshape } from './migrate.ts';
import { dropSql, hasData, KINDS, type SchemaObject, type TablePatterns } from './objects.ts';
import { needsReplacing, propose } from './propose.ts';
import type { Revision } from './revision.ts';
import { forget, loadTracked, markIncomplete, saveTracked, type Tracked } from './tracked.ts';

/** What a reconciliation needs to know besides the two schemas. */
export interface Policy extends TablePatterns {
  readonly replicatesDrops: boolean;
  /** Whether the nodes' keys are kept apart, which needs AUTOINCREMENT. */
  readonly keepsCounters: boolean;
  /** Whose schema counts if only one node writes: this file's or the cluster's. */
  readonly keeps: Keep | null;
  /** Whether the cluster has all rows that the migration of this revision has changed. */
  readonly isSettled: (revision: Revision) => boolean;
}

/**
 * Reconciles the schema of the application's database file with the cluster's schema. Each table,
 * index, view or trigger is compared with the last definition on which both sides agreed.
 *
 * Changes made only in the cluster are applied to the file. Changes made only in the file are
 * proposed to the cluster. An object that the two sides changed differently stops being replicated.
 *
 * One instance makes one comparison, within one write transaction.
 */
export class Reconciliation {
  /**
   * The local ids of the tables whose change-recording triggers were recreated. The triggers may
   * have missed changes, so these tables must be scanned.
   */
  readonly recaptured: Set<number> = new Set();
  /** The local ids of the tables whose rows must be copied from the cluster again. */
  readonly restored: Set<number> = new Set();
  /**
   * The errors of the schema changes that failed in the local database, keyed by object id. A retry
   * may succeed, for example after rows that violate a new constraint have been deleted.
   */
  readonly failures: Map<number, string> = new Map();
  /** The names of the tables that have got their AUTOINCREMENT back. */
  readonly counted: string[] = [];
  /** Whether a failed change would have succeeded with an empty change log. */
  needsEmptyLog = false;
  readonly #file: AppFile;
  readonly #revisions: readonly Revision[];
  readonly #policy: Policy;
  readonly #resume: FileState['resume'];

  constructor(file: AppFile, revisions: readonly Revision[], policy: Policy) {
    this.#file = file;
    this.#revisions = revisions;
    this.#policy = policy;
    this.#resume = file.get('resume');
  }

  /**
   * Reconciles the schemas, and returns the local schema changes to propose to the cluster. After
   * proposing them, the caller must run a new reconciliation.
   */
  run(): readonly Revision[] {
    let matches = this.#match();
    for (const one of this.#policy.keepsCounters ? matches : [])
      if (keepCounter(this.#file, one)) this.counted.push(one.tracked.object.name);
    if (this.counted.length > 0) matches = this.#match();
    const blocked = stoppedTables(matches);
    const wanted = matches.filter((one) => this.#isWanted(one, blocked));
    if (wanted.length > 0) {
      this.#apply(wanted);
      matches = this.#match();
    }
    const changes: Match[] = [];
    const stopped = new Set<string>();
    for (const one of matches.sort(byKind)) {
      const { tracked } = one;
      if (this.#resume[tracked.slot] === 'local' && tracked.missingRows === 'found')
        tracked.missingRows = 'confirmed';
      const isWaiting = !hasData(tracked.object) && waitsFor(stopped, one);
      const keep = this.#policy.keeps === 'local' ? 'local' : this.#resume[tracked.slot];
      const isKept = keep === 'local' && (one.isChanged || one.newer.length > 0);
      // No other node has written while the table was copied.
      if (this.#policy.keeps !== null) delete tracked.copied;
      tracked.stopped = isWaiting || isKept ? null : this.#whyStopped(one);
      if (tracked.stopped === null && !isWaiting && (one.isChanged || isKept)) changes.push(one);
      if (tracked.stopped !== null && hasData(tracked.object))
        stopped.add(foldName(tracked.object.name));
      saveTracked(this.#file, tracked);
    }
    const left = Object.entries(this.#resume).filter(([, keep]) => keep === 'local');
    this.#file.set('resume', changes.length === 0 ? {} : Object.fromEntries(left));
    return propose(this.#file, changes, this.#revisions.length);
  }

  #follow(): void {
    for (const slot of followSchema(this.#file, this.#policy)) this.recaptured.add(slot);
  }

  #match(): Match[] {
    this.#follow();
    return match(this.#file, this.#revisions, this.#policy);
  }

  /**
   * Whether the cluster's definition of a schema object should be applied to the local database.
   */
  #isWanted(one: Match, stopped: ReadonlySet<string>): boolean {
    const { slot, object } = one.tracked;
    const keep = this.#resume[slot];
    if (keep !== undefined) return keep === 'cluster' && one.history.length > 0;
    if (one.newer.length === 0) return false;
    if (hasData(object)) return !one.isChanged;
    return (!one.isChanged || object.sql === null) && !waitsFor(stopped, one);
  }

  #whyStopped(one: Match): string | null {
    const { slot, object } = one.tracked;
    const failure = this.failures.get(slot);
    if (failure !== undefined)
      return `the cluster's schema change cannot be applied to the local database (${failure})`;
    if (!one.isChanged)
      return one.tracked.missingRows === 'found'
        ? 'rows have disappeared without a DELETE, for example because the table was re-created'
        : null;
    if (object.sql === null) {
      const mayDrop = !hasData(object) || (this.#policy.replicatesDrops && one.newer.length === 0);
      return mayDrop ? null : 'the table was dropped locally';
    }
    const latest = one.history.at(-1);
    if (one.newer.length > 0)
      return `the local definition differs from the cluster's (${latest?.sql})`;
    if (!needsReplacing(this.#file, one)) return null;
    const part = object.kind === 'table' ? 'primary key' : 'definition';
    return `the table's ${part} was changed locally`;
  }

  #apply(wanted: readonly Match[]): void {
    const file = this.#file;
    // Drop old indexes and triggers first: they may use columns that are about to be dropped.
    const others = wanted.filter(({ tracked }) => !hasData(tracked.object));
    const old = new Map(others.map(({ tracked }) => [tracked.slot, tracked.object]));
    const existing = [...old.values()].filter(({ sql }) => sql !== null);
    for (const object of existing) if (object.kind !== 'view') file.exec(dropSql(object));
    const steps = wanted
      .filter(({ tracked }) => hasData(tracked.object))
      .flatMap(({ tracked: { slot, object }, history, newer }) => {
        const isAtOnce =
          slot in this.#resume || object.sql === null || history.at(-1)?.sql === null;
        return (isAtOnce ? history.slice(-1) : newer).map((target) => ({ slot, target }));
      })
      .sort((a, b) => a.target.number - b.target.number);
    for (const { slot, target } of steps) {
      if (this.failures.has(slot)) continue;
      const failure = this.#attempt(slot, target);
      if (failure !== null) this.failures.set(slot, failure);
    }
    // Drop views last: SQLite rejects any rename while a view refers to a missing view.
    for (const object of existing) if (object.kind === 'view') file.exec(dropSql(object));
    // Dropping a view, or replacing a table with the cluster's version, can drop its triggers too.
    // Collect the names of these views and tables, so that their triggers can be recreated.
    const parents = new Set(
      wanted
        .filter(({ tracked }) => tracked.object.kind === 'view' || this.restored.has(tracked.slot))
        .map(({ tracked }) => foldName(tracked.object.name)),
    );
    this.#createMissing(old, parents);
    for (const { slot, target } of steps) if (!this.failures.has(slot)) fillIndex(file, target);
  }

  /**
   * Recreates dropped views, indexes and triggers from the cluster's latest definitions. An object
   * is recreated if it is listed in `old`, or if it belongs to a table or view named in `parents`.
   */
  #createMissing(old: ReadonlyMap<number, SchemaObject>, parents: ReadonlySet<string>): void {
    const file = this.#file;
    const matches = this.#match();
    const stopped = stoppedTables(matches);
    for (const one of matches.sort(byKind)) {
      const { slot, object } = one.tracked;
      const latest = one.history.at(-1);
      const isMissing =
        object.sql === null && (old.has(slot) || parents.has(foldName(object.table)));
      if (this.failures.has(slot)) stopped.add(foldName(object.name));
      if (hasData(object) || !isMissing || latest === undefined) continue;
      const failure = waitsFor(stopped, one)
        ? 'this schema object depends on a table whose replication is stopped'
        : file.attempt(() => create(file, latest));
      if (failure === null) saveTracked(file, { ...one.tracked, revision: latest.number });
      else {
        this.failures.set(slot, failure);
        file.attempt(() => create(file, old.get(slot) ?? object));
      }
    }
  }

  /**
   * Migrates a table, and returns why that failed, or null. If rows violate a new constraint, the
   * migration has usually changed them too. So the table keeps its old definition until the cluster
   * has those changes. Then the rows that do not fit wait outside the table until theirs arrive.
   */
  #attempt(slot: number, target: Revision): string | null {
    const file = this.#file;
    const failure = file.attempt(() => this.#migrate(slot, target, false));
    if (failure?.includes('constraint failed') !== true || target.by === undefined) return failure;
    if (keyColumns(target.columns).length === 0) return failure;
    if (!this.#policy.isSettled(target))
      return `${failure}; waiting for the rows of node ${target.by}`;
    if (file.number(`SELECT 1 FROM ${LOG} WHERE slot = ? LIMIT 1`, slot) === 0)
      return file.attempt(() => this.#migrate(slot, target, true));
    this.needsEmptyLog = true;
    return failure;
  }

  #migrate(slot: number, target: Revision, setsAside: boolean): void {
    const file = this.#file;
    const before = this.#tracked(slot);
    const exists = before.object.sql !== null;
    const isForced = slot in this.#resume;
    const base = this.#revisions[before.revision - 1];
    if (exists && this.#policy.keeps === null) saveLosses(file, before, { base, target, isForced });
    const keyOf = (columns: Revision['columns'] | Tracked['columns']): string =>
      foldName(
        keyColumns([...columns])
          .map(({ name }) => name)
          .join(),
      );
    const hasOtherKey = isForced && keyOf(before.columns) !== keyOf(target.columns);
    if (exists && target.sql !== null && target.kind === 'table' && !hasOtherKey) {
      rename(file, before, target);
      // Detect renames now, before a rebuild drops the table's change-recording triggers. Detection
      // reads the SQL of those triggers, which SQLite updates on every rename.
      this.#follow();
      if (isForced) rebuild(file, target, 'skip');
      else if (setsAside) rebuild(file, target, misfitsOf(file, new Table(file, before, target)));
      else reshape(file, target);
    } else {
      if (exists) file.exec(dropSql(before.object));
      if (exists) this.#follow();
      create(file, target);
      const { kind, name, table, sql } = target;
      saveTracked(file, { ...this.#tracked(slot), object: { kind, name, table, sql } });
      // Revision 0 means that the table is new to this database, so creating it is enough. Its
      // revision number is recorded when the local and cluster schemas are next compared.
      if (before.revision === 0 && !isForced) return;
    }
    this.#follow();
    const after = this.#tracked(slot);
    bind(after, target, 'name');
    if (isForced) after.missingRows = 'none';
    saveTracked(file, { ...after, scanFrom: target.number });
    if (target.sql === null) forget(file, after);
    else if (isForced) {
      this.restored.add(slot);
      markIncomplete(file, [target.object]);
    }
  }

  #tracked(slot: number): Tracked {
    const found = loadTracked(this.#file).find((one) => one.slot === slot);
    return must(found, () => `Object ${slot} is not tracked`);
  }
}

function byKind(a: Match, b: Match): number {
  return KINDS.indexOf(a.tracked.object.kind) - KINDS.indexOf(b.tracked.object.kind);
}

/**
 * Returns the names of the tables whose replication must stop. These are the tables that were
 * dropped locally, and those that were altered both locally and in the cluster.
 */
function stoppedTables(matches: readonly Match[]): Set<string> {
  const stopped = matches.filter(
    ({ tracked: { object }, isChanged, newer }) =>
      hasData(object) && isChanged && (newer.length > 0 || object.sql === null),
  );
  return new Set(stopped.map(({ tracked }) => foldName(tracked.object.name)));
}

/**
 * Whether a schema object depends on a table whose replication is stopped. `PRAGMA user_version`
 * versions the whole schema, so it counts as depending on every table.
 */
function waitsFor(stopped: ReadonlySet<string>, { tracked: { object } }: Match): boolean {
  return object.kind === 'pragma' ? stopped.size > 0 : stopped.has(foldName(object.table));
}
