import { isDeepStrictEqual } from 'node:util';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import { type Parts, STEP_MS } from '../catalog/parts.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import { holdersIn } from '../history/local-history.ts';
import { settingsAnew } from '../history/publish.ts';
import { Follower, type Progress, type Shared } from './follower.ts';
import { LogWriter } from './log-writer.ts';
import { type Archived, expired, groupOf, keyOf, type Step } from './manifest.ts';
import type { Writer } from './objects.ts';
import { noted, readNotes } from './owner.ts';
import { Reader } from './reader.ts';
import { copied, type Entries } from './supply.ts';

/** A log object is closed at this size, and the next one follows at once. */
const OBJECT_BYTES = 16_777_216;

/** How often old objects are deleted, at most. */
const CLEAN_MS = 3_600_000;

/** How many earlier names of a database are kept. */
const RENAMES_MAX = 32;

type Change = Pick<Step, 'databases' | 'users' | 'follows'>;

/** One node's time as the writer of the archive. */
export class Tenure {
  readonly #parts: Parts;
  readonly #shared: Shared;
  readonly #log: LogWriter;
  readonly #cluster: ClusterId;
  readonly #retentionMs: number;
  readonly #followers = new Map<string, Follower>();
  /** The catalog that the manifest is known to match. */
  #matched: Catalog | null = null;
  /**
   * Whether an upload that has failed, here or on an earlier writer, may still arrive. The next log
   * object takes its name, so it is written even without news.
   */
  #isOpen = true;
  /** Whether the archive may have objects that the manifest does not need. */
  #hasGarbage = true;
  #isNoted: boolean;
  #cleanAt: number;

  constructor(shared: Shared, log: LogWriter, options: { retentionMs: number; isNoted: boolean }) {
    [this.#parts, this.#shared, this.#log] = [shared.parts, shared, log];
    [this.#retentionMs, this.#isNoted] = [options.retentionMs, options.isNoted];
    this.#cluster = shared.parts.node.opened.storage.directory.cluster ?? '';
    this.#cleanAt = shared.parts.clock.now();
  }

  /** Reads the archive. @throws {QuorliteError} `wrong-cluster` if it is not this cluster's */
  static async begin(shared: Shared, writer: Writer, retentionMs: number): Promise<Tenure> {
    const { agent, table, node } = shared.parts;
    const reader = await Reader.open(writer.vault);
    // In this order, so that the catalog has all that an earlier writer has put into the archive.
    await agent.catchUp(STEP_MS);
    const [notes, { cluster, number }] = [await readNotes(table), reader.manifest];
    const own = node.opened.storage.directory.cluster;
    const remedy = 'Give this cluster a URL of its own';
    if (reader.damage !== null)
      throw new QuorliteError('corrupt', `${reader.damage}. Use a new URL`);
    if (cluster !== null && cluster !== own && cluster !== notes.cluster)
      throw new QuorliteError('wrong-cluster', `it belongs to the cluster ${cluster}. ${remedy}`);
    if (cluster !== null && cluster !== own && Number(notes.number || number) !== number) {
      const text = `the cluster ${cluster}, from which this one was restored, still writes to it`;
      throw new QuorliteError('wrong-cluster', `${text}. ${remedy}`);
    }
    if (cluster !== null && cluster !== own && notes.restore === 'begun') {
      const text = 'this cluster has only a part of it. Finish the restore with --restore-from';
      throw new QuorliteError('wrong-cluster', text);
    }
    const isNoted = notes.cluster === own;
    return new Tenure(shared, new LogWriter(writer, reader), { retentionMs, isNoted });
  }

  /** Since when the archive has lacked something of a database, or null. */
  get behindSince(): number | null {
    let since = Infinity;
    for (const { behindSince } of this.#followers.values())
      since = Math.min(since, behindSince ?? since);
    return since === Infinity ? null : since;
  }

  /**
   * Starts the work that is due. If `mayWrite` and there is something new, writes a log object.
   * Returns whether it did, and `full` if another one should follow at once.
   */
  async turn(mayWrite: boolean): Promise<'idle' | 'written' | 'full'> {
    const { clock, agent, table } = this.#parts;
    const [{ manifest }, { catalog }, takenAt] = [this.#log, agent, clock.now()];
    const timeMs = Math.max(Math.floor(clock.calendar()), manifest.timeMs);
    for (const { refusal } of this.#followers.values()) if (refusal !== null) throw refusal;
    const ready = [...this.#followers].filter(([key, follower]) => {
      const archived = manifest.databases[key];
      return archived !== undefined && follower.look(archived, manifest.number);
    });
    if (!mayWrite) return 'idle';
    const change = catalog === this.#matched ? { databases: {} } : this.#changeTo(catalog, timeMs);
    const { databases, entries, taken, isFull } = this.#take(ready, change);
    const hasEntries = [...entries.values()].some(({ blocks }) => blocks.length > 0);
    const isChanged = Object.keys(databases).length > 0 || change.users !== undefined;
    const isNew = hasEntries || isChanged || this.#isOpen;
    if (isNew) await this.#append({ ...change, databases, timeMs }, entries);
    for (const [follower, progress] of taken) follower.confirm(progress, takenAt);
    this.#follow(catalog);
    if (!this.#isNoted) await table.change(noted({ cluster: this.#cluster, number: '' }), STEP_MS);
    this.#isNoted = true;
    await this.#log.summarize();
    if (clock.now() >= this.#cleanAt) await this.#expire(timeMs);
    return isFull ? 'full' : isNew ? 'written' : 'idle';
  }

  async #append(step: Change & Pick<Step, 'timeMs'>, entries: Map<string, Entries>): Promise<void> {
    this.#isOpen = true;
    await this.#log.append({ ...step, cluster: this.#cluster }, entries);
    this.#isOpen = false;
  }

  /** Collects what is ready, beginning with the database that has waited longest. */
  #take(ready: [string, Follower][], change: Change) {
    const [databases, entries] = [{ ...change.databases }, new Map<string, Entries>()];
    const taken: [Follower, Progress][] = [];
    let [bytes, isFull] = [0, false];
    ready.sort(([, a], [, b]) => (a.behindSince ?? 0) - (b.behindSince ?? 0));
    for (const [key, follower] of ready) {
      const archived = databases[key] ?? this.#log.manifest.databases[key];
      if (archived === undefined || bytes >= OBJECT_BYTES) continue;
      const progress = follower.take(archived);
      taken.push([follower, progress]);
      if (progress.change !== undefined) databases[key] = { ...archived, ...progress.change };
      if (progress.entries !== undefined) entries.set(key, progress.entries);
      for (const { length } of progress.entries?.blocks ?? []) bytes += length;
      isFull ||= bytes >= OBJECT_BYTES || (progress.change !== undefined && !progress.isAll);
      isFull ||= progress.entries?.rest === 'more';
    }
    return { databases, entries, taken, isFull };
  }

  /** Returns what the manifest lacks of the catalog. */
  #changeTo(catalog: Catalog, timeMs: number): Change {
    const { manifest } = this.#log;
    const databases: Record<string, Archived> = {};
    const records = new Map(holdersIn(catalog).map((record) => [this.#keyOf(record.id), record]));
    for (const [key, known] of Object.entries(manifest.databases))
      if (!records.has(key) && known.ending === null) {
        const isOwn = manifest.cluster === this.#cluster;
        if (isOwn && groupOf(key) > catalog.newestId) throw copied();
        databases[key] = {
          ...known,
          endedMs: known.endedMs ?? timeMs,
          ending: isOwn ? 'lost' : 'whole',
        };
      }
    const follows = manifest.cluster === this.#cluster ? null : manifest.cluster;
    // What ended before a takeover is in the archive under the earlier cluster.
    const oldestMs = Math.max(
      timeMs - this.#retentionMs,
      follows === null ? manifest.takenMs : timeMs,
    );
    for (const [key, record] of records) {
      const known = manifest.databases[key];
      if (known === undefined && (record.endedMs ?? Infinity) < oldestMs) continue;
      const archived = this.#describe(record, known, timeMs);
      if (!isDeepStrictEqual(archived, known)) databases[key] = archived;
    }
    const users = [...catalog.users];
    return {
      databases,
      ...(isDeepStrictEqual(users, manifest.users) ? {} : { users }),
      ...(follows === null ? {} : { follows }),
    };
  }

  #describe(record: DatabaseRecord, known: Archived | undefined, timeMs: number): Archived {
    const { begins, endedMs } = record;
    const [name, lineage] = [record.name ?? '', this.#keyOf(record.lineage)];
    const before = known ?? { name, sinceMs: timeMs, renames: [], spans: [], ending: null };
    const renamed = before.name === name ? [] : [{ name: before.name, untilMs: timeMs }];
    const renames = [...before.renames, ...renamed].slice(-RENAMES_MAX);
    return { ...before, name, lineage, begins, endedMs, renames, settings: settingsAnew(record) };
  }

  /** Keeps a follower for each group that may still get entries. */
  #follow(catalog: Catalog): void {
    const { databases } = this.#log.manifest;
    for (const key of this.#followers.keys())
      if (databases[key]?.ending !== null) this.#followers.delete(key);
    if (catalog === this.#matched) return;
    this.#matched = catalog;
    for (const { id } of holdersIn(catalog)) {
      const key = this.#keyOf(id);
      if (databases[key]?.ending === null && !this.#followers.has(key))
        this.#followers.set(key, new Follower(this.#shared, id));
    }
  }

  async #expire(timeMs: number): Promise<void> {
    const { clock } = this.#parts;
    const oldestMs = timeMs - this.#retentionMs;
    const databases = expired(this.#log.manifest, oldestMs);
    if (Object.keys(databases).length > 0) {
      this.#hasGarbage = true;
      await this.#append({ databases, timeMs }, new Map());
    }
    // A young archive has nothing to delete, except the bases of failed attempts.
    const { sinceMs = timeMs } = Object.values(this.#log.manifest.databases)[0] ?? {};
    if (this.#hasGarbage && (sinceMs <= oldestMs || Object.keys(databases).length > 0)) {
      await this.#log.summarize(1);
      await this.#log.checkNewest();
      // A base that is being uploaded, or waits for its log object, is not in the manifest yet.
      const begun = [...this.#followers.values()].map(({ baseSinceMs }) => baseSinceMs - CLEAN_MS);
      const beforeMs = begun.reduce((a, b) => Math.min(a, b), oldestMs);
      this.#hasGarbage = false;
      this.#log.clean(beforeMs).then(
        (isAll) => (this.#hasGarbage ||= !isAll),
        (error: unknown) => {
          this.#hasGarbage = true;
          this.#shared.onFailure(messageOf(error));
        },
      );
    }
    this.#cleanAt = clock.now() + Math.min(CLEAN_MS, this.#retentionMs / 8);
  }

  #keyOf(group: GroupId): string {
    return keyOf(this.#cluster, group);
  }
}
