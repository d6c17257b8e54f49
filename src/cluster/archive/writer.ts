import { must } from '../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import { timeAfter } from '../../base/pure/readings.ts';
import { type Parts, STEP_MS } from '../catalog/parts.ts';
import type { Catalog } from '../catalog/records.ts';
import { isWorn, WORN_MS_MAX } from './backlog.ts';
import { type Addition, Backlogs, type Ready, type Shared } from './backlogs.ts';
import { type CatalogChange, changeTo, type Goal, groupsToCompare } from './catalog-changes.ts';
import { LogWriter } from './log-writer.ts';
import { type Archived, expired, keyOf, type Step } from './manifest.ts';
import type { Output } from './objects.ts';
import { checkOwner, noted, type Notes, readNotes } from './owner.ts';
import { Reader } from './reader.ts';
import type { Entries } from './sources.ts';

/** A log object is closed at this size, and the next one follows at once. */
const OBJECT_BYTES = 16_777_216;

/** How often old objects are deleted, at most. */
const CLEAN_MS = 3_600_000;

/** Whether a turn has written a log object. `full`: another one should follow at once. */
export type Outcome = 'idle' | 'written' | 'full';

/** The content of the next log object. */
interface Batch {
  readonly databases: Record<string, Archived>;
  readonly entries: Map<string, Entries>;
  readonly additions: Addition[];
  bytes: number;
}

/** Writes the archive, until this node loses the lead of the catalog or another one has written. */
export class ArchiveWriter {
  readonly #parts: Parts;
  readonly #shared: Shared;
  readonly #log: LogWriter;
  readonly #backlogs: Backlogs;
  readonly #cluster: ClusterId;
  readonly #retentionMs: number;
  readonly #sinceMs: number | null;
  /** The catalog that the manifest is known to match. */
  #matched: Catalog | null = null;
  /** Whether the archive may have objects that the manifest does not need. */
  #hasGarbage = true;
  #isNoted: boolean;
  #cleanAt: number;

  constructor(shared: Shared, log: LogWriter, options: { retentionMs: number; notes: Notes }) {
    this.#parts = shared.parts;
    this.#shared = shared;
    this.#log = log;
    this.#backlogs = new Backlogs(shared, log.manifest);
    this.#cluster = clusterIn(shared.parts);
    this.#retentionMs = options.retentionMs;
    this.#isNoted = options.notes.cluster === this.#cluster;
    this.#sinceMs = options.notes.since === undefined ? null : Number(options.notes.since);
    this.#cleanAt = shared.parts.clock.now();
  }

  /** Reads the archive. @throws {QuorliteError} `wrong-cluster` if it is not this cluster's */
  static async begin(shared: Shared, output: Output, retentionMs: number): Promise<ArchiveWriter> {
    const { agent, table } = shared.parts;
    const reader = await Reader.open(output.store);
    // In this order, so that the catalog has all that an earlier writer has put into the archive.
    await agent.catchUp(STEP_MS);
    const notes = await readNotes(table);
    const own = clusterIn(shared.parts);
    checkOwner(reader, own, notes);
    return new ArchiveWriter(shared, new LogWriter(output, reader), { retentionMs, notes });
  }

  get output(): Output {
    return this.#log.output;
  }

  /** Since when the archive has lacked something of a database, or Infinity. */
  get behindSince(): number {
    return this.#backlogs.behindSince;
  }

  /** Call it when a group wakes, because only then its log can grow. */
  onWoken(group: GroupId): void {
    if (this.#matched !== null) this.#backlogs.visit(keyOf(this.#cluster, group));
  }

  /** Starts the work that is due. If `mayWrite` and there is something new, writes a log object. */
  async turn(mayWrite: boolean): Promise<Outcome> {
    const { clock, table } = this.#parts;
    if (this.#backlogs.refusal !== null) throw this.#backlogs.refusal;
    const goal = mayWrite ? await this.#goal() : null;
    const ready = this.#backlogs.turn(this.#wornMs);
    if (goal === null) return 'idle';
    const { timeMs } = goal;
    const outcome = await this.#write(ready, goal);
    if (!this.#isNoted) await table.change(noted({ cluster: this.#cluster, number: '' }), STEP_MS);
    this.#isNoted = true;
    if (this.#log.isSummaryDue) await this.#log.summarize();
    if (clock.now() >= this.#cleanAt) await this.#expire(timeMs);
    return outcome;
  }

  get #wornMs(): number {
    return this.#parts.clock.calendar() - Math.min(WORN_MS_MAX, this.#retentionMs / 2);
  }

  async #goal(): Promise<Goal> {
    const { agent, node, table } = this.#parts;
    const { catalog } = agent;
    const matched = this.#matched;
    const groups = groupsToCompare({ catalog, matched });
    const rows = Map.groupBy(
      groups.length === 0 ? [] : await table.readNames(null, groups),
      ({ holder }) => holder,
    );
    const names = new Map(groups.map((group) => [group, rows.get(group) ?? []]));
    const previousMs = this.#log.manifest.timeMs;
    const timeMs = timeAfter(previousMs, node.clock.calendar());
    if (timeMs < previousMs && matched === null) node.clock.noteAhead(previousMs);
    return {
      cluster: this.#cluster,
      catalog,
      matched,
      names,
      sinceMs: this.#sinceMs,
      timeMs,
      isOld: this.#isOld,
    };
  }

  readonly #isOld = (stampMs: number): boolean =>
    this.#parts.node.clock.isExpired(
      stampMs,
      this.#retentionMs,
      Object.values(this.#log.manifest.clocks ?? {}),
    );

  async #write(ready: readonly Ready[], goal: Goal): Promise<Outcome> {
    const { catalog, timeMs } = goal;
    const { manifest } = this.#log;
    const change = changeTo(manifest, goal);
    const { databases, entries, additions, bytes } = this.#collect(ready, change);
    const isChanged =
      Object.keys(databases).length > 0 ||
      change.users !== undefined ||
      change.clocks !== undefined;
    const isNew = bytes > 0 || isChanged || this.#log.isUnsettled;
    if (isNew) await this.#append({ ...change, databases, timeMs }, entries);
    for (const { confirm } of additions) confirm();
    const changed = this.#matched === null ? manifest.databases : databases;
    for (const key of Object.keys(changed)) this.#backlogs.visit(key);
    this.#matched = catalog;
    if (bytes >= OBJECT_BYTES || additions.some(({ hasMore }) => hasMore)) return 'full';
    return isNew ? 'written' : 'idle';
  }

  #collect(ready: readonly Ready[], change: CatalogChange): Batch {
    const databases = { ...change.databases };
    const batch: Batch = { databases, entries: new Map(), additions: [], bytes: 0 };
    for (const { key, take } of ready) {
      if (batch.bytes >= OBJECT_BYTES) break;
      const row = databases[key] ?? this.#log.manifest.databases[key];
      const archived = must(row, () => `The manifest lacks ${key}`);
      const addition = take(archived);
      batch.additions.push(addition);
      if (addition.change !== null) databases[key] = { ...archived, ...addition.change };
      if (addition.entries === null) continue;
      batch.entries.set(key, addition.entries);
      for (const { length } of addition.entries.blocks) batch.bytes += length;
    }
    return batch;
  }

  #append(
    step: Omit<Step, 'number' | 'parts' | 'cluster'>,
    entries: ReadonlyMap<string, Entries>,
  ): Promise<void> {
    return this.#log.append({ ...step, cluster: this.#cluster }, entries);
  }

  /** The only pass over all databases: renews old bases, and deletes what has expired. */
  async #expire(timeMs: number): Promise<void> {
    const { clock } = this.#parts;
    const { manifest } = this.#log;
    const wornMs = this.#wornMs;
    for (const [key, archived] of Object.entries(manifest.databases))
      if (isWorn(archived, wornMs)) this.#backlogs.visit(key);
    const databases = expired(manifest, this.#isOld);
    if (Object.keys(databases).length > 0) {
      this.#hasGarbage = true;
      await this.#append({ databases, timeMs }, new Map());
    }
    // A young archive has nothing to delete, except the bases of failed attempts.
    const { sinceMs = timeMs } = Object.values(manifest.databases)[0] ?? {};
    if (this.#hasGarbage && (this.#isOld(sinceMs) || Object.keys(databases).length > 0)) {
      await this.#log.summarize();
      await this.#log.checkNewest();
      // A base that is being uploaded, or waits for its log object, is not in the manifest yet.
      const beforeMs = this.#backlogs.baseBegunMs - CLEAN_MS;
      this.#hasGarbage = false;
      this.#log
        .clean((begunMs) => begunMs < beforeMs && this.#isOld(begunMs))
        .then(
          (isAll) => (this.#hasGarbage ||= !isAll),
          (error: unknown) => {
            this.#hasGarbage = true;
            this.#shared.onFailure(error);
          },
        );
    }
    this.#cleanAt = clock.now() + Math.min(CLEAN_MS, this.#retentionMs / 8);
  }
}

function clusterIn({ node }: Parts): ClusterId {
  return must(node.opened.storage.directory.cluster, () => 'The node is in no cluster');
}
