/**
 * Finds the instants at which a node has *caught up* with a volume or a database: it has applied
 * and synced all that any node has committed of it. No node is asked for its own opinion.
 *
 * A snapshot does not say where its commits stand in a volume's order. As the manual says, such a
 * catch-up ends some seconds later: when the metadata has their positions, or the node has asked.
 * It can ask only once it has all other commits of the volume too.
 */

import type { GroupId } from '../../../src/base/pure/ids.ts';
import type { Catalog, DatabaseRecord } from '../../../src/cluster/catalog/records.ts';
import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import type { Arrival, Commits, Committed, Tick } from './commits.ts';

/** A catch-up. If the volume or database was dropped by then, `exists` is false. */
export interface CatchUp {
  readonly tick: Tick;
  readonly exists: boolean;
  readonly hasHappened: () => boolean;
}

/** A node has reached a state of a group. */
export interface Reached {
  readonly group: GroupId;
  readonly index: number;
  readonly by: Arrival;
  readonly atMs: number;
}

/** Without faults, a node has asked the leaders about a volume this long after its last commit. */
const ASKED_MS = 9000;

/** A node that lacks a commit for this long is behind, and does not just wait for a packet. */
const BEHIND_MS = 200;

/** What one node has durably, through all its processes. */
export class NodeProgress {
  /** The last index of each group that the node has applied and synced. */
  readonly applied: Map<GroupId, number> = new Map();
  /** The highest index of each group that it has written to its journal. */
  readonly appended: Map<GroupId, number> = new Map();
  /** When it has last reported that its consistent state is lost, by the problem's subject. */
  readonly gaveWay: Map<string, Tick> = new Map();
  catalog: Catalog | null = null;
  catalogIndex = -1;
  readonly #commits: Commits;
  /** By the lineage of the database, or of the volume's metadata. */
  readonly #catchUps = new Map<GroupId, CatchUp[]>();
  /** The last snapshot of each group. */
  readonly #snapshots = new Map<GroupId, Reached>();
  /** When the node has last got a commit of each group. */
  readonly #gainedMs = new Map<GroupId, number>();

  constructor(commits: Commits) {
    this.#commits = commits;
  }

  /** The last catch-up of each lineage that no crash has undone. */
  get catchUps(): Map<GroupId, CatchUp> {
    const last = new Map<GroupId, CatchUp>();
    for (const [lineage, all] of this.#catchUps) {
      const found = all.findLast(({ hasHappened }) => hasHappened());
      if (found !== undefined) last.set(lineage, found);
    }
    return last;
  }

  /** The lineages of which the node has all commits, and no entry beyond those. */
  get settled(): Set<GroupId> {
    const { catalog } = this.#commits;
    if (catalog === null || catalog.operations.length > 0) return new Set();
    const isApplied = ({ id }: DatabaseRecord): boolean =>
      (this.appended.get(id) ?? 0) <= (this.applied.get(id) ?? 0);
    const isSettled = (lineage: GroupId): boolean =>
      this.#isCurrent(lineage) && recordsOf(catalog, lineage).every(isApplied);
    return new Set(this.#catchUps.keys().filter(isSettled));
  }

  isBehind(nowMs: number): boolean {
    const commits = this.#commits;
    return [...(commits.catalog?.databases.keys() ?? [])].some((id) => {
      const due = commits.changesOf(id).findLast(({ seen }) => seen.seenMs < nowMs - BEHIND_MS);
      return due !== undefined && due.seen.index > (this.applied.get(id) ?? 0);
    });
  }

  onApplied(reached: Reached, hasHappened: () => boolean): void {
    const { group, index, by } = reached;
    const before = this.applied.get(group) ?? 0;
    if (by === 'copy' && index > before) this.#snapshots.set(group, reached);
    if (before < (this.#commits.changesOf(group).at(-1)?.seen.index ?? 0))
      this.#gainedMs.set(group, reached.atMs);
    this.applied.set(group, Math.max(index, before));
    const { catalog } = this.#commits;
    const record = catalog?.databases.get(group);
    if (catalog === null || record === undefined) return;
    const volume = volumeOf(record);
    const isMetadata = (one: DatabaseRecord): boolean =>
      one.name !== null && one.settings.volume === volume;
    const head = volume === null ? record : catalog.volumes.values().find(isMetadata);
    if (head !== undefined) this.#look(head.lineage, hasHappened);
  }

  /** The node has removed the entries of a group after `index`. It may have applied them. */
  onGivenUp(group: GroupId, index: number): void {
    this.applied.set(group, Math.min(index, this.applied.get(group) ?? 0));
  }

  onCatalog(catalog: Catalog, index: number, hasHappened: () => boolean): void {
    if (index <= this.catalogIndex) return;
    this.catalog = catalog;
    this.catalogIndex = index;
    this.#lookAtAll(hasHappened);
  }

  /** A script says that no fault has kept the node from the leaders lately. */
  onQuiet(nowMs: number): void {
    const { catalog } = this.#commits;
    if (catalog === null) return;
    const hasHadAll = (record: DatabaseRecord): boolean =>
      this.#hasAll(record) && (this.#gainedMs.get(record.id) ?? 0) <= nowMs - ASKED_MS;
    const asked = [...catalog.volumes.values()]
      .map(({ lineage }) => recordsOf(catalog, lineage))
      .filter((records) => records.every(hasHadAll))
      .flat()
      .filter(({ id }) => this.#snapshots.has(id));
    for (const { id } of asked) this.#snapshots.delete(id);
    if (asked.length > 0) this.#lookAtAll(() => true);
  }

  #hasAll({ id, begins }: DatabaseRecord): boolean {
    const commits = this.#commits;
    const last = commits.changesOf(id).at(-1)?.seen.index ?? begins;
    return commits.lives.get(id)?.closedTick === Infinity && (this.applied.get(id) ?? 0) >= last;
  }

  /** A stored position may be an entry that changes no page, such as the fence of a tenure. */
  #hasPositions(metadata: DatabaseRecord, records: readonly DatabaseRecord[]): boolean {
    const { folder = null } = this.#commits.changesOf(metadata.id).at(-1)?.content ?? {};
    return records.filter(isFile).every(({ id, settings }) => {
      const token = String(settings.volume?.split('/').at(-1));
      const position = folder?.positions.get(token) ?? 0;
      if ((this.applied.get(id) ?? 0) >= position) return true;
      // The position of a restored volume may belong to the log of another cluster.
      return position > (this.#commits.statesOf(id).at(-1)?.seen.index ?? 0);
    });
  }

  #lookAtAll(hasHappened: () => boolean): void {
    const heads = this.#commits.lives.values().filter(({ record }) => !isFile(record));
    for (const lineage of new Set(heads.map(({ record }) => record.lineage)))
      this.#look(lineage, hasHappened);
  }

  #look(lineage: GroupId, hasHappened: () => boolean): void {
    const commits = this.#commits;
    if (commits.catalog === null || !this.#isCurrent(lineage)) return;
    const exists = recordsOf(commits.catalog, lineage).length > 0;
    const all = this.#catchUps.get(lineage) ?? [];
    this.#catchUps.set(lineage, all);
    all.push({ tick: commits.tick(), exists, hasHappened });
  }

  #isCurrent(lineage: GroupId): boolean {
    const commits = this.#commits;
    if (commits.catalog === null || this.catalog === null) return false;
    const records = recordsOf(commits.catalog, lineage);
    const own = recordsOf(this.catalog, lineage);
    if (records.map(({ id }) => id).join() !== own.map(({ id }) => id).join()) return false;
    if (!records.every((record) => this.#hasAll(record))) return false;
    const [head] = own;
    if (head?.settings.volume === undefined) return true;
    if (!this.#hasPositions(head, records)) return false;
    const isSkipped = (group: GroupId, index: number): boolean =>
      index <= (this.#snapshots.get(group)?.index ?? 0);
    return head.settings.attached?.unfinished !== true && isAtRest(commits, records, isSkipped);
  }
}

/** Whether a database is a SQLite file of a volume. */
export function isFile({ settings }: Pick<DatabaseRecord, 'settings'>): boolean {
  return settings.volume?.includes('/') === true;
}

/** Returns the database of a lineage, or a volume's metadata and then its SQLite files. */
function recordsOf({ databases, volumes }: Catalog, lineage: GroupId): DatabaseRecord[] {
  const head = databases.values().find((one) => one.name !== null && one.lineage === lineage);
  if (head === undefined || isFile(head)) return [];
  const { volume } = head.settings;
  const isOwn = (one: DatabaseRecord): boolean =>
    one.name !== null && isFile(one) && volumeOf(one) === volume;
  return [head, ...volumes.values().filter(isOwn)];
}

/**
 * Whether a volume is moved in, and each of its commits has its place in its order. Until then, the
 * call has not returned: a load or a large commit waits for its position, and a commit that has
 * overtaken another waits for that one.
 */
function isAtRest(
  commits: Commits,
  [head, ...files]: readonly DatabaseRecord[],
  isSkipped: (group: GroupId, index: number) => boolean,
): boolean {
  const metadata = head && commits.changesOf(head.id).at(-1);
  if (head === undefined || metadata === undefined || metadata.content.folder === null)
    return false;
  const storedTick = Math.max(metadata.tick, commits.lives.get(head.id)?.decidedTick ?? 0);
  if (files.some(({ id }) => (commits.lives.get(id)?.decidedTick ?? 0) > storedTick)) return false;
  const laterOf = ({ id, begins }: DatabaseRecord): Committed[] =>
    commits.changesOf(id).filter((one, at) => one.tick > storedTick && (at > 0 || begins === 0));
  if (files.some((file) => laterOf(file).some(({ seen }) => isSkipped(file.id, seen.index))))
    return false;
  const later = files.flatMap(laterOf);
  if (later.some(({ label }) => label === null)) return false;
  const last = later.toSorted((a, b) => a.tick - b.tick).at(-1)?.label ?? null;
  if (last === null) return true;
  const numbers = files
    .flatMap(({ id }) => commits.changesOf(id))
    .flatMap(({ label }) => (label?.metadataIndex === last.metadataIndex ? label.number : []));
  return numbers.every((number) => number < numbers.length);
}
