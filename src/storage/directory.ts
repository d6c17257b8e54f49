import { decodeText, encodeText } from '../base/bytes.ts';
import { QuorliteError } from '../base/errors.ts';
import type { Address, ClusterId, GroupId, Incarnation, NodeId } from '../base/ids.ts';
import { hexadecimal, type Random } from '../base/prng.ts';
import type { Disk } from './disk.ts';
import { parentOf, replaceFile } from './replace-file.ts';

/** Layout of a data directory; raised when an older quorlite must not touch a newer one. */
export const DIRECTORY_VERSION = 2;

const INCARNATION_DIGITS = 16;
const NODE_ID_LENGTH_MAX = 255;

/** What `quorlite.json` says. */
interface Identification {
  readonly formatVersion: number;
  readonly clusterId: ClusterId | null;
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  /** The quorlite that made the directory, for people. */
  readonly createdBy: string;
  /** The node was removed from its cluster: nothing here counts any more. */
  readonly hasLeft: boolean;
  /** Members of the cluster that the node left, while it is in no other one. */
  readonly rejoin: readonly Address[];
}

/** How a data directory is opened. */
export interface DirectoryOptions {
  readonly disk: Disk;
  /** Made when it is not there; absolute, or relative to the working directory. */
  readonly path: string;
  readonly node: NodeId;
  /** The cluster the node is meant for; null when any will do. */
  readonly cluster: ClusterId | null;
  /** Makes the incarnation of a new directory. */
  readonly random: Random;
  /** Version of this quorlite. */
  readonly createdBy: string;
}

/** The data directory of a node: who it belongs to and where things are. */
export class DataDirectory {
  readonly path: string;
  /** True when this open made it. */
  readonly created: boolean;
  readonly #disk: Disk;
  #identification: Identification;

  /** Use `open`. */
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
   * Opens the directory, or makes one with a new incarnation when there is none. Take the lock
   * first.
   *
   * @throws {QuorliteError} `wrong-version` when a newer quorlite made it, `configuration` when it
   *   belongs to another node or is no data directory, `wrong-cluster`, `disk`, `disk-full`
   */
  static open(options: DirectoryOptions): DataDirectory {
    const { disk, node, cluster } = options;
    const path = options.path.replace(/\/+$/, '') || '/';
    if (node === '' || node.length > NODE_ID_LENGTH_MAX) {
      throw new QuorliteError('configuration', `Cannot use node id "${node}": 1 to 255 characters`);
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
    // Made by a process that was killed before it could say so.
    disk.syncDirectory(`${path}/databases`);
    return directory;
  }

  /** Null until the node belongs to a cluster. */
  get cluster(): ClusterId | null {
    return this.#identification.clusterId;
  }

  /** Where the cluster is that the node left before it became a new one. */
  get rejoin(): readonly Address[] {
    return this.#identification.rejoin;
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

  /** The directory of a group's database; made when it is not there. */
  databasePath(group: GroupId): string {
    const directory = `${this.path}/databases/${group}`;
    if (!this.#disk.exists(directory)) {
      this.#disk.makeDirectory(directory);
      // Entries are dropped from the journal for what is in here.
      this.#disk.syncDirectory(`${this.path}/databases`);
    }
    return directory;
  }

  /**
   * The same, to open the database. An empty file in the directory names its group and its node.
   *
   * @throws {QuorliteError} `configuration` when the directory was copied here from elsewhere
   */
  claimDatabase(group: GroupId): string {
    const directory = this.databasePath(group);
    const own = `owner-${group}-${this.incarnation}`;
    const owners = this.#disk.list(directory).filter((name) => name.startsWith('owner-'));
    if (owners.length === 0) this.#disk.open(`${directory}/${own}`, 'create').close();
    if (owners.every((name) => name === own)) return directory;
    throw new QuorliteError(
      'configuration',
      `Cannot open ${directory}: it belongs to another database or node. Put the original back, ` +
        'or move this directory away so that the node copies the database from the others',
    );
  }

  /** Numbers of the groups that have a directory. */
  get groups(): readonly GroupId[] {
    return this.#disk.list(`${this.path}/databases`).map(Number).filter(Number.isSafeInteger);
  }

  /** Removes the database of a group that the journal does not know any more. */
  removeDatabase(group: GroupId): void {
    const directory = `${this.path}/databases/${group}`;
    if (!this.#disk.exists(directory)) return;
    for (const name of this.#disk.list(directory)) this.#disk.remove(`${directory}/${name}`);
    this.#disk.remove(directory);
  }

  /**
   * Writes down which cluster the node belongs to, durably; nothing when it is known already.
   *
   * @throws {QuorliteError} `wrong-cluster` when it belongs to another one
   */
  setCluster(cluster: ClusterId): void {
    if (this.cluster === cluster) return;
    if (this.cluster !== null) {
      throw new QuorliteError(
        'wrong-cluster',
        `Cannot join cluster ${cluster}: ${this.path} belongs to cluster ${this.cluster}`,
      );
    }
    this.changeCluster(cluster);
  }

  /**
   * The node is in no cluster any more: the next start begins with nothing, and knows where the
   * others are.
   */
  leaveCluster(others: readonly Address[]): void {
    const identification = { ...this.#identification, hasLeft: true, rejoin: others };
    writeIdentification(this.#disk, this.path, identification);
  }

  /** The same for a node whose cluster is lost: its members refuse the node from now on. */
  changeCluster(cluster: ClusterId): void {
    const identification = { ...this.#identification, clusterId: cluster, rejoin: [] };
    writeIdentification(this.#disk, this.path, identification);
    this.#identification = identification;
  }
}

/** Removes what belongs to a cluster; `quorlite.json` stays, for when this is interrupted. */
function clear(disk: Disk, path: string): void {
  const remove = (name: string): void => {
    if (disk.exists(`${path}/${name}`)) disk.remove(`${path}/${name}`);
  };
  const namesIn = (directory: string): readonly string[] =>
    disk.exists(`${path}/${directory}`)
      ? disk.list(`${path}/${directory}`).map((name) => `${directory}/${name}`)
      : [];
  for (const directory of ['journal', 'snapshots', ...namesIn('databases'), 'databases']) {
    for (const name of namesIn(directory)) remove(name);
    remove(directory);
  }
  remove('meta');
  // Before the node is another one: nothing of this may come back.
  disk.syncDirectory(path);
}

function createIdentification(
  options: DirectoryOptions,
  path: string,
  rejoin: readonly Address[],
): Identification {
  const { disk, node, cluster, random, createdBy } = options;
  const strangers = ['meta', 'journal', 'databases'].filter((name) =>
    disk.exists(`${path}/${name}`),
  );
  if (strangers.length > 0) {
    throw new QuorliteError(
      'configuration',
      `Cannot open ${path}: quorlite.json is missing beside ${strangers.join(', ')}. Restore it, ` +
        'or use an empty directory',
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
  };
  syncAbove(disk, path);
  writeIdentification(disk, path, identification);
  return identification;
}

/** The directory itself, and those above it, may be as new as what goes into it. */
function syncAbove(disk: Disk, path: string): void {
  for (let below = path, above = parentOf(path); above !== below; above = parentOf(above)) {
    try {
      disk.syncDirectory(above);
    } catch (error) {
      if (isBroken(error)) throw error;
      // Not ours to read, or not to be synced: so it was there before.
      return;
    }
    below = above;
  }
}

/** A disk that fails, and not a directory that may not be synced. */
function isBroken(error: unknown): boolean {
  const cause = error instanceof Error ? error.cause : null;
  return !(cause instanceof Error && 'code' in cause && cause.code !== 'EIO');
}

function writeIdentification(disk: Disk, path: string, identification: Identification): void {
  const text = `${JSON.stringify(identification, null, 2)}\n`;
  replaceFile(disk, `${path}/quorlite.json`, encodeText(text));
}

function readIdentification(disk: Disk, file: string): Identification {
  let json: unknown;
  try {
    json = JSON.parse(decodeText(disk.readAll(file)));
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
        `${formatVersion}, this quorlite reads ${DIRECTORY_VERSION}. Use a newer quorlite`,
    );
  }
  if (formatVersion === 1) {
    throw new QuorliteError(
      'wrong-version',
      `Cannot open ${file}: it was made by quorlite 0.1, and this one keeps databases in another ` +
        "format. To take the data along: sqlite3 databases/main/main.db 'DROP TABLE " +
        "__quorlite_state' .dump > dump.sql (in a copy of this directory), start with an empty " +
        'data directory, then quorlite shell --file dump.sql',
    );
  }
  if (
    formatVersion !== DIRECTORY_VERSION ||
    typeof nodeId !== 'string' ||
    typeof incarnation !== 'string' ||
    (clusterId !== null && typeof clusterId !== 'string')
  ) {
    throw new QuorliteError('corrupt', `Cannot read ${file}: fields are missing`);
  }
  const by = typeof createdBy === 'string' ? createdBy : '';
  return {
    formatVersion,
    clusterId,
    nodeId,
    incarnation,
    createdBy: by,
    hasLeft: hasLeft === true,
    rejoin: Array.isArray(rejoin) ? rejoin.filter((one) => typeof one === 'string') : [],
  };
}
