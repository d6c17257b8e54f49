import type { Disk } from '../../base/disk/disk.ts';
import { readWhatIsLeft } from '../../base/disk/read-part.ts';
import { parentOf, replaceFile } from '../../base/disk/replace-file.ts';
import { directorySynced, type Task } from '../../base/disk/task.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { Address, ClusterId, GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import { isError } from '../../base/pure/realms.ts';
import { type AbsentMember, isAbsentMember } from '../../base/pure/redundancy.ts';
import { isPredecessor, isSuccessor, type Predecessor, type Successor } from './lineage.ts';

/**
 * Version of the data directory layout. Increase it for a change that older releases cannot read.
 */
export const DIRECTORY_VERSION = 2;

const INCARNATION_DIGITS = 16;
const NODE_ID_LENGTH_MAX = 255;

/** What a start leaves for the next one. */
export interface StartNotes {
  /** The join addresses with which the node last ran. Null if that was before release 0.5. */
  readonly join: readonly Address[] | null;
  /** Set if the directory is a clone of the node at the peer address `original`. */
  readonly clone: { readonly original: Address; readonly evidence: string } | null;
  /** Set if the node has created its cluster by mistake: a peer address of the one that it had. */
  readonly formerCluster: Address | null;
  /** The clusters that this one has replaced, oldest first. */
  readonly predecessors: readonly Predecessor[];
  /** Set if the cluster was replaced. The node then starts no more. */
  readonly successor: Successor | null;
  /** The clusters that were recovered from a copy of a member, and so replace nothing. */
  readonly recoveredCopies: readonly ClusterId[];
  readonly absentMembers: readonly AbsentMember[];
}

/** The contents of `quorlite.json`. */
interface Identification extends Partial<StartNotes> {
  readonly formatVersion: number;
  readonly clusterId: ClusterId | null;
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  /** The quorlite version that created the directory; informational only. */
  readonly createdBy: string;
  /** True if the node was removed from its cluster. Its data is then deleted at the next start. */
  readonly hasLeft: boolean;
  /** Member addresses of the cluster that the node left. Cleared when it joins a cluster. */
  readonly rejoin: readonly Address[];
  /** The clusters from which `quorlite recover --separate` has separated the directory. */
  readonly origins?: readonly ClusterId[];
  /** The `clusterId` from before `quorlite recover`, until that command has saved its plan. */
  readonly lostCluster?: ClusterId | undefined;
}

/** Options for opening a data directory. */
export interface DirectoryOptions {
  readonly disk: Disk;
  /** An absolute or relative path. The directory is created if it does not exist. */
  readonly path: string;
  readonly node: NodeId;
  /** The cluster that the directory must belong to; null accepts any cluster. */
  readonly cluster: ClusterId | null;
  /** The source of randomness for the unique id that a new data directory is given. */
  readonly random: Random;
  /** The version of the running quorlite. It is recorded when a directory is created. */
  readonly createdBy: string;
}

/** A node's data directory: its node and cluster identity, and the paths of its files. */
export class DataDirectory {
  readonly path: string;
  /** True if `open` created or reinitialized the directory. */
  readonly created: boolean;
  readonly #disk: Disk;
  #identification: Identification;

  /** Internal. Call `DataDirectory.open` instead. */
  constructor(options: {
    readonly disk: Disk;
    readonly path: string;
    readonly created: boolean;
    readonly identification: Identification;
  }) {
    this.#disk = options.disk;
    this.path = options.path;
    this.created = options.created;
    this.#identification = options.identification;
  }

  /**
   * Opens the data directory, or creates it and gives it a new unique id. The caller must already
   * have locked the directory against other processes.
   *
   * @throws {QuorliteError} `wrong-version` if its format is unsupported, `configuration` if it
   * belongs to another node or is not a data directory, `wrong-cluster`, `disk`, `disk-full`
   */
  static open(options: DirectoryOptions): DataDirectory {
    const { disk, node, cluster } = options;
    const path = options.path.replace(/\/+$/, '') || '/';
    if (node === '' || node.length > NODE_ID_LENGTH_MAX) {
      throw new QuorliteError(
        'configuration',
        `Cannot use node id "${node}": it must have 1 to 255 characters`,
      );
    }
    disk.makeDirectory(path);
    const file = `${path}/quorlite.json`;
    const known = disk.exists(file) ? readIdentification(disk, file) : null;
    const created = known === null || known.hasLeft;
    if (known?.hasLeft === true) clear(disk, path);
    const identification = created
      ? createIdentification(options, path, known?.rejoin ?? [])
      : known;
    const directory = new DataDirectory({ disk, path, created, identification });
    if (directory.node !== node) {
      throw new QuorliteError(
        'configuration',
        `Cannot open ${path} as node ${node}: it belongs to node ${directory.node}`,
      );
    }
    if (cluster !== null && directory.cluster !== null && directory.cluster !== cluster) {
      throw new QuorliteError(
        'wrong-cluster',
        `Cannot open ${path} for cluster ${cluster}: it belongs to cluster ${directory.cluster}`,
      );
    }
    for (const name of ['journal', 'snapshots', 'databases']) {
      disk.makeDirectory(`${path}/${name}`);
    }
    disk.syncDirectory(path);
    // A previous process may have been killed after creating a subdirectory but before syncing.
    disk.syncDirectory(`${path}/databases`);
    return directory;
  }

  /** The id of the node's cluster, or null if the node does not belong to one yet. */
  get cluster(): ClusterId | null {
    return this.#identification.clusterId;
  }

  /** Member addresses of the cluster that this node left before its directory was reset. */
  get rejoin(): readonly Address[] {
    return this.#identification.rejoin;
  }

  get notes(): StartNotes {
    const {
      join = null,
      clone = null,
      formerCluster = null,
      absentMembers = [],
    } = this.#identification;
    const { predecessors = [], successor = null, recoveredCopies = [] } = this.#identification;
    return { join, clone, formerCluster, predecessors, successor, recoveredCopies, absentMembers };
  }

  /** The version of quorlite that created the directory. */
  get createdBy(): string {
    return this.#identification.createdBy;
  }

  get node(): NodeId {
    return this.#identification.nodeId;
  }

  get incarnation(): Incarnation {
    return this.#identification.incarnation;
  }

  get metaPath(): string {
    return `${this.path}/meta`;
  }

  get journalPath(): string {
    return `${this.path}/journal`;
  }

  get snapshotsPath(): string {
    return `${this.path}/snapshots`;
  }

  /** Returns where the directory of a group's database is, or would be. */
  databaseLocation(group: GroupId): string {
    return `${this.path}/databases/${group}`;
  }

  /** Returns the directory of a group's database, creating it if necessary. */
  databasePath(group: GroupId): string {
    const directory = this.databaseLocation(group);
    if (!this.#disk.exists(directory)) {
      this.#disk.makeDirectory(directory);
      // Make the new directory durable now. The journal later drops the entries that were applied
      // to the database, so losing the directory in a crash would lose data.
      this.#disk.syncDirectory(`${this.path}/databases`);
    }
    return directory;
  }

  /** Creates the directory of a group's database, so that `claimDatabase` will not block. */
  *prepareDatabase(group: GroupId): Task<void> {
    const directory = this.databaseLocation(group);
    // An empty directory may be left from an attempt whose sync failed.
    if (this.#disk.exists(directory) && this.#disk.list(directory).length > 0) return;
    this.#disk.makeDirectory(directory);
    yield directorySynced(this.#disk, `${this.path}/databases`);
  }

  /**
   * Returns the directory of a group's database, after checking that it belongs to this group and
   * node. The owner is recorded in the name of an empty marker file, which is created on first use.
   * Call this before opening the database.
   *
   * @throws {QuorliteError} `configuration` if the directory belongs to another group or node
   */
  claimDatabase(group: GroupId): string {
    const directory = this.databasePath(group);
    const own = `owner-${group}-${this.incarnation}`;
    const owners = this.#disk.list(directory).filter((name) => name.startsWith('owner-'));
    if (owners.length === 0) this.#disk.open(`${directory}/${own}`, 'create').close();
    if (owners.every((name) => name === own)) return directory;
    throw new QuorliteError(
      'configuration',
      `Cannot open ${directory}: it belongs to another database or node. Replace it with the ` +
        'correct directory, or move it away so that this node copies the database from other nodes',
    );
  }

  /** The ids of the groups that have a database directory. */
  get groups(): readonly GroupId[] {
    return this.#disk.list(`${this.path}/databases`).map(Number).filter(Number.isSafeInteger);
  }

  /** Deletes the database directory of a group that was removed from the journal. */
  removeDatabase(group: GroupId): void {
    const directory = `${this.path}/databases/${group}`;
    if (!this.#disk.exists(directory)) return;
    for (const name of this.#disk.list(directory)) this.#disk.remove(`${directory}/${name}`);
    this.#disk.remove(directory);
  }

  /**
   * Durably records the node's cluster. Does nothing if it is already recorded.
   *
   * @throws {QuorliteError} `wrong-cluster` if the node belongs to another cluster
   */
  setCluster(cluster: ClusterId): void {
    if (this.cluster === cluster) return;
    if (this.cluster !== null) {
      throw new QuorliteError(
        'wrong-cluster',
        `Cannot join cluster ${cluster}: ${this.path} belongs to cluster ${this.cluster}`,
      );
    }
    this.changeCluster(cluster, []);
  }

  /** Records that the node has left. The next start deletes its data, and rejoins at `others`. */
  leaveCluster(others: readonly Address[]): void {
    const fields = { hasLeft: true, rejoin: others };
    try {
      this.#update(fields);
    } catch (error) {
      if (!hasCode(error, 'disk-full')) throw error;
      // The catalog in group 0 stays, so that the node learns of its removal again after a crash.
      for (const group of this.groups) if (group !== 0) this.removeDatabase(group);
      this.#update(fields);
    }
  }

  /** Replaces the recorded cluster id. Members of the previous cluster then reject this node. */
  changeCluster(cluster: ClusterId, predecessors: readonly Predecessor[]): void {
    const cleared = { rejoin: [], clone: null, formerCluster: null, successor: null };
    this.#update({ clusterId: cluster, ...cleared, predecessors });
  }

  /** The cluster of the stored data. An interrupted recovery may have changed `cluster` already. */
  get clusterOfData(): ClusterId | null {
    return this.#identification.lostCluster ?? this.cluster;
  }

  /** Keeps `clusterOfData` as it is until `forgetLostCluster`, even after a restart. */
  rememberLostCluster(): void {
    this.#update({ lostCluster: this.clusterOfData ?? undefined });
  }

  forgetLostCluster(): void {
    this.#update({ lostCluster: undefined });
  }

  /** Durably changes some notes. It writes nothing if they are the same. */
  note(notes: Partial<StartNotes>): void {
    const changed = { ...this.notes, ...notes };
    if (JSON.stringify(changed) !== JSON.stringify(this.notes)) this.#update(changed);
  }

  /** Durably adds the current cluster to those that the directory comes from, and returns them. */
  addOrigin(): readonly ClusterId[] {
    const { clusterId, origins: earlier = [] } = this.#identification;
    const origins = clusterId === null ? earlier : [...new Set([...earlier, clusterId])];
    this.#update({ origins });
    return origins;
  }

  /** Whether a start would read from `quorlite.json` what this process knows. */
  get isIdentificationIntact(): boolean {
    const file = `${this.path}/quorlite.json`;
    const meaningOf = (bytes: Uint8Array): string =>
      JSON.stringify(parseIdentification(bytes, file));
    const stored = readWhatIsLeft(this.#disk, file);
    try {
      return meaningOf(stored) === meaningOf(encodeText(JSON.stringify(this.#identification)));
    } catch (error) {
      if (error instanceof QuorliteError) return false;
      throw error;
    }
  }

  rewriteIdentification(): void {
    this.#update({});
  }

  #update(fields: Partial<Identification>): void {
    const identification = { ...this.#identification, ...fields };
    writeIdentification(this.#disk, this.path, identification);
    this.#identification = identification;
  }
}

/**
 * Deletes all cluster data. Keeps `quorlite.json`, which records that the node has left its
 * cluster, so that the next start finishes the deletion if a crash interrupts it.
 */
function clear(disk: Disk, path: string): void {
  const remove = (name: string): void => {
    if (disk.exists(`${path}/${name}`)) disk.remove(`${path}/${name}`);
  };
  const namesIn = (directory: string): readonly string[] =>
    disk.exists(`${path}/${directory}`)
      ? disk.list(`${path}/${directory}`).map((name) => `${directory}/${name}`)
      : [];
  for (const directory of [
    'journal',
    'snapshots',
    'history',
    'pinned',
    'recovered',
    'recovering',
    'handoff',
    'missed',
    ...namesIn('blobs').flatMap(namesIn),
    ...namesIn('blobs'),
    'blobs',
    ...namesIn('databases'),
    'databases',
  ]) {
    for (const name of namesIn(directory)) remove(name);
    remove(directory);
  }
  for (const name of ['meta', 'clock', 'recovered.json', 'scrub.json']) remove(name);
  // Make the deletions durable before the node gets a new identity.
  disk.syncDirectory(path);
}

function createIdentification(
  options: DirectoryOptions,
  path: string,
  rejoin: readonly Address[],
): Identification {
  const { disk, node, cluster, random, createdBy } = options;
  const leftovers = ['meta', 'journal', 'databases'].filter((name) =>
    disk.exists(`${path}/${name}`),
  );
  if (leftovers.length > 0) {
    throw new QuorliteError(
      'configuration',
      `Cannot open ${path}: quorlite.json is missing, but the directory contains ` +
        `${leftovers.join(', ')}. Restore quorlite.json, or give the node another directory`,
    );
  }
  const identification: Identification = {
    formatVersion: DIRECTORY_VERSION,
    clusterId: cluster,
    nodeId: node,
    incarnation: hexadecimal(random, INCARNATION_DIGITS),
    createdBy,
    hasLeft: false,
    rejoin,
    join: [],
  };
  syncAncestors(disk, path);
  writeIdentification(disk, path, identification);
  return identification;
}

/** Syncs the ancestors of `path`, because they may have just been created too. */
function syncAncestors(disk: Disk, path: string): void {
  for (let below = path, above = parentOf(path); above !== below; above = parentOf(above)) {
    try {
      disk.syncDirectory(above);
    } catch (error) {
      if (isIoError(error)) throw error;
      // Syncing this ancestor is forbidden or unsupported. This process therefore did not create
      // it, because a process can sync the directories that it creates. The directories above it
      // are then unchanged and need no sync.
      return;
    }
    below = above;
  }
}

/** Whether a sync failed with an I/O error, as opposed to being forbidden or unsupported. */
function isIoError(error: unknown): boolean {
  const cause = isError(error) ? error.cause : null;
  return !(isError(cause) && 'code' in cause && cause.code !== 'EIO');
}

function writeIdentification(disk: Disk, path: string, identification: Identification): void {
  const text = `${JSON.stringify(identification, null, 2)}\n`;
  replaceFile(disk, `${path}/quorlite.json`, encodeText(text));
}

/** Reads `quorlite.json`. @throws {QuorliteError} `corrupt`, `wrong-version`, `disk` */
export function readIdentification(disk: Disk, file: string): Identification {
  return parseIdentification(disk.readAll(file), file);
}

function parseIdentification(bytes: Uint8Array, file: string): Identification {
  let json: unknown;
  try {
    json = JSON.parse(decodeText(bytes));
  } catch (cause) {
    throw new QuorliteError('corrupt', `Cannot read ${file}: it is not JSON`, { cause });
  }
  const fields: { readonly [field: string]: unknown } =
    typeof json === 'object' && json !== null ? { ...json } : {};
  const { formatVersion, clusterId, nodeId, incarnation, createdBy, hasLeft, rejoin } = fields;
  if (typeof formatVersion === 'number' && formatVersion > DIRECTORY_VERSION) {
    throw new QuorliteError(
      'wrong-version',
      `Cannot open ${file}: it was made by quorlite ${String(createdBy)} with format ` +
        `${formatVersion}; this release supports format ${DIRECTORY_VERSION}. Upgrade quorlite`,
    );
  }
  if (formatVersion === 1 || typeof formatVersion === 'string') {
    throw new QuorliteError(
      'wrong-version',
      `Cannot open ${file}: it has the format of quorlite ${String(createdBy)}. ` +
        'Start the node with this release, which upgrades its data directory',
    );
  }
  if (
    formatVersion !== DIRECTORY_VERSION ||
    typeof nodeId !== 'string' ||
    typeof incarnation !== 'string' ||
    (clusterId !== null && typeof clusterId !== 'string')
  ) {
    throw new QuorliteError(
      'corrupt',
      `Cannot read ${file}: required fields are missing or invalid`,
    );
  }
  const by = typeof createdBy === 'string' ? createdBy : '';
  return {
    formatVersion,
    clusterId,
    nodeId,
    incarnation,
    createdBy: by,
    hasLeft: hasLeft === true,
    rejoin: textsIn(rejoin),
    ...(Array.isArray(fields['join']) && { join: textsIn(fields['join']) }),
    ...('clone' in fields && { clone: cloneIn(fields['clone']) }),
    ...(typeof fields['formerCluster'] === 'string' && { formerCluster: fields['formerCluster'] }),
    ...(typeof fields['lostCluster'] === 'string' && { lostCluster: fields['lostCluster'] }),
    ...('origins' in fields && { origins: textsIn(fields['origins']) }),
    ...lineageIn(fields),
  };
}

function lineageIn(fields: Readonly<Record<string, unknown>>): Partial<StartNotes> {
  const { predecessors, successor, recoveredCopies, absentMembers } = fields;
  return {
    ...(Array.isArray(predecessors) && { predecessors: predecessors.filter(isPredecessor) }),
    ...(isSuccessor(successor) && { successor }),
    ...(Array.isArray(recoveredCopies) && { recoveredCopies: textsIn(recoveredCopies) }),
    ...(Array.isArray(absentMembers) && { absentMembers: absentMembers.filter(isAbsentMember) }),
  };
}

function textsIn(list: unknown): string[] {
  return Array.isArray(list) ? list.filter((one) => typeof one === 'string') : [];
}

function cloneIn(field: unknown): StartNotes['clone'] {
  const { original, evidence } = (field ?? {}) as Readonly<Record<string, unknown>>;
  return typeof original === 'string' && typeof evidence === 'string'
    ? { original, evidence }
    : null;
}
