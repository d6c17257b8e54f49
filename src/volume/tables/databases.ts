/**
 * The databases of a volume's SQLite files. An inode finds its database by a token in that one's
 * settings, so names matter only to people, and follow the files. A path keeps its name for good:
 * no other file ever answers under it.
 */

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { namesFor, namesInVolume } from '../../cluster/catalog/file-names.ts';
import {
  isMetadataDatabase,
  MAIN,
  metadataDatabaseOf,
  notRestored,
} from '../../cluster/catalog/names.ts';
import type { Catalog, DatabaseRecord } from '../../cluster/catalog/records.ts';
import { configure } from '../../cluster/catalog/transitions.ts';
import { volumeOfOperation } from '../../cluster/catalog/volume-rules.ts';
import type { Agent } from '../../cluster/control/agent.ts';
import { databaseBytesOf } from '../../cluster/control/local-usage.ts';
import { HEADER_MS, type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import { createDatabase } from '../../cluster/databases/create.ts';
import { holdersIn } from '../../cluster/history/holders.ts';
import { type Publication, settingsAnew } from '../../cluster/history/publish.ts';
import { warningsOf } from '../../cluster/history/undos.ts';
import { moved } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { emptyFirstPage, isFilled } from '../../sqlite/pages/first-page.ts';
import { type DatabaseSettings, NEW_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { type DatabaseToken, ROOT } from '../core/protocol.ts';
import { DatabaseReplaced, persist, type TenureParts, VolumeGroup } from './group.ts';
import { bytesOfName, nameOfBytes } from './metadata-schema.ts';
import { partOf } from './page-parts.ts';
import type { Reload } from './reload.ts';

/** Only the application writes, so the cluster neither optimizes nor vacuums. */
const UNTENDED = { optimizeIntervalMs: 0, vacuumIntervalMs: 0, maxBytes: 0 };

/** The settings of a volume's new database. */
export const VOLUME_SETTINGS: Partial<DatabaseSettings> = { ...NEW_SETTINGS, ...UNTENDED };

/**
 * Room for the headers and elections that follow a database's last commit. With the gap of other
 * loads, a file that is copied over every second would use up all log indexes within days.
 */
const RELOAD_GAP = 1_000_000;

/** A database that was closed before so many others gets that larger gap. */
const ENDS_MAX = 1000;

const NEW_TOKEN = 'INSERT INTO token VALUES (?, 0, NULL)';

/** Returns the token and each path of all databases, with the name of that path if it has one. */
const PATHS = `WITH RECURSIVE up(token, parent, path) AS (
    SELECT token, parent, name FROM inode CROSS JOIN entry USING (ino) WHERE token NOT NULL
    UNION ALL SELECT token, entry.parent, CAST(name || '/' || path AS BLOB)
    FROM up CROSS JOIN entry ON ino = up.parent)
  SELECT token, path, name FROM up LEFT JOIN naming USING (path)
  WHERE parent = ${ROOT} ORDER BY path`;

/** The stored journals of the database with the token ?1, unless its group ?2 was seen before. */
const OLD_JOURNALS = `SELECT journal.ino FROM token JOIN inode USING (token)
  JOIN entry AS main USING (ino) JOIN entry AS journal
  ON journal.parent = main.parent AND journal.name = CAST(main.name || '-journal' AS BLOB)
  WHERE token = ?1 AND holder IS NOT ?2`;

/** Returns the databases of a volume's files that have a name, by token. */
export function recordsOf(
  { volumes }: Catalog,
  volume: string,
): Map<DatabaseToken, DatabaseRecord> {
  const records = new Map<DatabaseToken, DatabaseRecord>();
  for (const record of volumes.values())
    if (record.name !== null && record.settings.volume?.startsWith(`${volume}/`) === true)
      records.set(record.settings.volume.slice(volume.length + 1), record);
  return records;
}

/** Returns the size of those databases on this node. It wakes none, and spares a sick disk. */
export function databaseBytesIn({ agent, node }: Parts, volume: string): number {
  const isKnown = ({ id }: DatabaseRecord): boolean =>
    node.machines.has(id) || node.opened.disks.problem === null;
  const records = recordsOf(agent.catalog, volume).values().filter(isKnown);
  return records.reduce((sum, { id }) => sum + databaseBytesOf(node, id), 0);
}

/** @throws {QuorliteError} `unknown-database` unless the cluster has the volume */
export function checkVolume({ named }: Agent, volume: string): void {
  if (named.get(metadataDatabaseOf(volume))?.record.settings.volume === volume) return;
  throw new QuorliteError(
    'unknown-database',
    `there is no volume ${JSON.stringify(volume.slice(0, 128))}`,
  );
}

/**
 * The catalog does not say to which volume a database will belong that the archive has yet to bring
 * back. Only a node with `--restore-from` waits for those by itself.
 *
 * @throws {QuorliteError} `not-ready` while there is any
 */
export function checkRestored({ agent }: Parts): void {
  const [name] = agent.catalog.planned.keys();
  if (name !== undefined) throw notRestored(name);
}

/** Whether a restore has sealed a volume, or may have replaced only some of its databases. */
export function isSwitching(catalog: Catalog, volume: string): boolean {
  return catalog.operations.some(
    (one) =>
      (one.phase === 'decided' || isClosed(catalog, one.old)) &&
      one.kind !== 'rename' &&
      volumeOfOperation(catalog, one) === volume,
  );
}

/** Whether a group is gone, or is sealed for its replacement. */
function isClosed({ databases }: Catalog, id: GroupId | null): boolean {
  return id !== null && databases.get(id)?.header.isSealed !== false;
}

/** Waits while `isSwitching` holds in this node's catalog. @throws {QuorliteError} `not-ready` */
export async function whenSwitched({ agent }: Parts, volume: string): Promise<void> {
  if (await agent.until((catalog) => !isSwitching(catalog, volume), HEADER_MS)) return;
  throw new QuorliteError('not-ready', `the databases of the volume ${volume} are being replaced`);
}

/** Makes, finds, renames and drops the databases of one volume, in one tenure. */
export class VolumeDatabases {
  readonly #parts: TenureParts;
  readonly #volume: string;
  readonly #metadata: VolumeGroup;
  readonly #groups = new Map<DatabaseToken, VolumeGroup>();
  /** The last log index that this tenure has seen of each database that it no longer uses. */
  readonly #ends = new Map<DatabaseToken, Index>();

  constructor(parts: TenureParts, volume: string, metadata: VolumeGroup) {
    this.#parts = parts;
    this.#volume = volume;
    this.#metadata = metadata;
  }

  /** Whether a group that this tenure has used is gone, or the metadata is about to be. */
  isReplaced(catalog: Catalog): boolean {
    if (isClosed(catalog, this.#metadata.id)) return true;
    return this.#groups.values().some(({ id }) => !catalog.databases.has(id));
  }

  /** Returns null if the cluster lacks the database. */
  async open(token: DatabaseToken): Promise<VolumeGroup | null> {
    const known = this.#groups.get(token);
    if (known !== undefined) return known;
    const record =
      this.#records().get(token) ?? (await persist(this.#parts, () => this.#current(token)));
    if (record === null) return null;
    const group = new VolumeGroup(this.#parts, record.id);
    this.#groups.set(token, group);
    return group;
  }

  /** Opens a database. Returns null if the cluster lacks it, or a part of it. */
  async pageCountOf(token: DatabaseToken): Promise<number | null> {
    const group = await this.open(token);
    if (group === null) return null;
    const pageCount = await group.pageCount();
    return pageCount > 0 && isFilled(await group.pages([1])) ? pageCount : null;
  }

  /** Whether the cluster has all of a database that no file uses. It does not stay open. */
  async isWhole(token: DatabaseToken): Promise<boolean> {
    const pageCount = await this.pageCountOf(token);
    this.#close(token);
    return pageCount !== null;
  }

  /** Drops a database that no file uses. */
  drop(token: DatabaseToken): Promise<void> {
    return this.#move(token, null);
  }

  /** Returns a database that this tenure has opened or created. */
  get(token: DatabaseToken): VolumeGroup {
    return must(this.#groups.get(token), () => `The database with the token ${token} is not open`);
  }

  /** Makes an empty database. The next tenure drops it, unless an inode names it by then. */
  async create(token: DatabaseToken, path: string): Promise<void> {
    const { agent } = this.#parts;
    await this.#metadata.change([[NEW_TOKEN, token]]);
    const wanted = await this.#nameOf(path);
    const former = agent.named.get(wanted)?.record.settings;
    const kept = former && {
      historyMs: former.historyMs,
      statementTimeoutMs: former.statementTimeoutMs,
    };
    const settings = { ...this.#newSettings(), ...kept, volume: `${this.#volume}/${token}` };
    const holder = { tenure: this.#parts.tenure.number, metadata: this.#metadata.id };
    const creation = { like: null, settings, timeoutMs: STEP_MS, holder };
    let name = wanted;
    await persist(this.#parts, async () => {
      while ((await this.#current(token)) === null) {
        if (agent.named.has(name)) name = interimName(token);
        await createDatabase(this.#parts, name, creation);
      }
    });
    await this.open(token);
  }

  /** Replaces the content of a database, or brings back one that this tenure has dropped. */
  async reload(reload: Reload): Promise<void> {
    const { token, made } = reload;
    const oldId = this.#groups.get(token)?.id;
    // The end of the old group is no operator's work, and must not end the tenure.
    this.#close(token);
    const end = this.#ends.get(token);
    const begins = end === undefined ? undefined : end + RELOAD_GAP;
    if (oldId === undefined) await this.#metadata.change([[NEW_TOKEN, token]]);
    const { id } = await persist(this.#parts, async () => {
      for (;;) {
        await this.#parts.agent.catchUp(STEP_MS);
        await whenSwitched(this.#parts, this.#volume);
        const record = this.#records().get(token);
        if (record !== undefined && made.has(record.id)) return record;
        if (record?.id !== oldId) throw new DatabaseReplaced();
        const to = record ? await this.#inPlaceOf(record) : await this.#revivalOf(reload);
        await reload.attempt(this.#metadata, { ...to, begins });
      }
    });
    this.#groups.set(token, new VolumeGroup(this.#parts, id));
  }

  /** Gives the volume a database that the application has used through the drivers. */
  async adopt(name: string, token: DatabaseToken): Promise<void> {
    const { operations, table } = this.#parts;
    const patch = { ...UNTENDED, volume: `${this.#volume}/${token}` };
    await persist(this.#parts, async () => {
      while ((await this.#current(token)) === null)
        await table.change(configure(operations.get(name).record, patch, true), STEP_MS);
    });
    // Without pages, it would count as one whose filling has not begun.
    if ((await this.pageCountOf(token)) === null)
      await this.get(token).commit([partOf([[1, emptyFirstPage()]])]);
  }

  /**
   * Deletes the journals that an interrupted joint commit has left beside databases which were
   * loaded or restored since. SQLite would roll them back into the new content.
   */
  async discardOldJournals(): Promise<void> {
    for (const [token, { id, lineage }] of this.#records()) {
      if (id === lineage) continue;
      const statements = [
        `UPDATE inode SET links = 0 WHERE ino IN (${OLD_JOURNALS})`,
        `DELETE FROM entry WHERE ino IN (${OLD_JOURNALS})`,
        'UPDATE token SET holder = ?2 WHERE token = ?1',
      ];
      await this.#metadata.change(statements.map((sql) => [sql, token, BigInt(id)]));
    }
  }

  /** Drops the databases that no file uses, and gives each other one the name of its path. */
  async tidy(): Promise<void> {
    for (const row of await this.#metadata.select('SELECT token FROM token WHERE released')) {
      const token = String(row['token']);
      this.#close(token);
      await this.#move(token, null);
      await this.#metadata.change([
        ['DELETE FROM token WHERE token = ?', token],
        ['DELETE FROM position WHERE token = ?', token],
      ]);
    }
    const records = this.#records();
    const files = Map.groupBy(await this.#metadata.select(PATHS), (row) => String(row['token']));
    for (const [token, paths] of files) {
      const name = records.get(token)?.name;
      if (name === undefined || name === MAIN || paths.some((row) => row['name'] === name))
        continue;
      await this.#move(token, await this.#nameOf(nameOfBytes(paths[0]?.['path'])));
    }
  }

  /** A new file does not shorten the window that the metadata gives the volume. */
  #newSettings(): Partial<DatabaseSettings> {
    const metadata = this.#parts.agent.catalog.databases.get(this.#metadata.id);
    if (metadata === undefined) throw new DatabaseReplaced();
    const historyMs = Math.max(metadata.settings.historyMs, Number(VOLUME_SETTINGS.historyMs));
    return { ...VOLUME_SETTINGS, historyMs };
  }

  #close(token: DatabaseToken): void {
    const group = this.#groups.get(token);
    if (group === undefined) return;
    this.#groups.delete(token);
    if (this.#ends.size === ENDS_MAX) this.#ends.clear();
    this.#ends.set(token, group.writtenIndex);
  }

  async #inPlaceOf(record: DatabaseRecord): Promise<Omit<Publication, 'pages' | 'point'>> {
    await this.#reserveUndo(record);
    const check = (old: DatabaseRecord | null): void => {
      if (old?.id !== record.id) throw moved();
    };
    return { name: String(record.name), settings: {}, check, lastIndex: 0, operation: {} };
  }

  /** The database begins a new history if its old one has expired, or was erased. */
  async #revivalOf({ token, path }: Reload): Promise<Omit<Publication, 'pages' | 'point'>> {
    const { agent } = this.#parts;
    const volume = `${this.#volume}/${token}`;
    const lastGroup = (): DatabaseRecord | undefined =>
      holdersIn(agent.catalog).findLast(
        (one) => one.settings.volume === volume && one.name !== MAIN,
      );
    const wanted = await this.#nameOf(path);
    const revived = lastGroup();
    const check = (old: DatabaseRecord | null): void => {
      if (old !== null || this.#records().has(token) || lastGroup()?.id !== revived?.id)
        throw moved();
    };
    return {
      name: agent.named.has(wanted) ? interimName(token) : wanted,
      settings: revived === undefined ? { ...this.#newSettings(), volume } : settingsAnew(revived),
      check,
      lastIndex: revived === undefined ? 0 : (revived.jumps.at(-1)?.[1] ?? revived.begins),
      operation: { revived },
    };
  }

  async #reserveUndo(record: DatabaseRecord): Promise<void> {
    const { undos, logger } = this.#parts;
    const subject = String(record.name);
    const reservation = await undos.reserve(record, 'undo');
    for (const message of warningsOf(subject, reservation)) {
      // Other failures come with a failover, and the history keeps the content while it has room.
      if (reservation.kind === 'refused')
        problemsOf(logger).raise({ kind: 'file-undo-missing', subject, message });
      else logger.warn?.(message);
    }
  }

  /** Renames a database, or with null drops it. Its history keeps it for an undo. */
  #move(token: DatabaseToken, name: string | null): Promise<void> {
    const { operations, table } = this.#parts;
    return persist(this.#parts, async () => {
      const record = await this.#current(token);
      if (record === null || record.name === name) return;
      // The default database always exists, so it only stops belonging to the volume.
      if (record.name === MAIN)
        return void (await table.change(configure(record, { volume: null }, true), STEP_MS));
      for (const [other, holder] of this.#records())
        if (holder.name === name) await this.#move(other, interimName(other));
      if (name === null) await this.#reserveUndo(record);
      // Another volume has just taken the name. The next tidying chooses another.
      else if (this.#parts.agent.named.has(name)) return;
      await operations.run([String(record.name)], false, () => {
        const old = this.#records().get(token);
        if (old === undefined) throw new QuorliteError('moved', 'the database is gone');
        if (name !== null) operations.keepFree(name);
        const kind = name === null ? 'drop' : 'rename';
        return { kind, old, name, isForced: false, metadata: this.#metadata.id, copy: null };
      });
    });
  }

  /** Returns the name of a path, and chooses one if it has none that the volume can use. */
  async #nameOf(path: string): Promise<string> {
    const { agent } = this.#parts;
    const key = bytesOfName(path);
    const isUsable = (name: string): boolean => {
      const holder = agent.named.get(name)?.record.settings;
      const isOwn = holder === undefined || holder.volume?.startsWith(`${this.#volume}/`) === true;
      return isOwn && name !== MAIN && !isMetadataDatabase(name);
    };
    const [known] = await this.#metadata.select('SELECT name FROM naming WHERE path = ?', key);
    if (known !== undefined && isUsable(String(known['name']))) return String(known['name']);
    const claim = `REPLACE INTO naming SELECT ?1, ?2
      WHERE NOT EXISTS (SELECT 1 FROM naming WHERE name = ?2 AND path <> ?1) RETURNING name`;
    const names = agent.catalog.attached.has(this.#metadata.id)
      ? namesInVolume(this.#volume, key.toString())
      : namesFor(`${this.#volume}/${key.toString()}`);
    for (const name of names)
      if (isUsable(name) && (await this.#metadata.change([[claim, key, name]])).length > 0)
        return name;
    throw new Error(`No name is left for ${path}`);
  }

  async #current(token: DatabaseToken): Promise<DatabaseRecord | null> {
    await this.#parts.agent.catchUp(STEP_MS);
    return this.#records().get(token) ?? null;
  }

  #records(): Map<DatabaseToken, DatabaseRecord> {
    const { catalog } = this.#parts.agent;
    // After a restore, the tokens lead to databases that this tenure must neither write nor drop.
    if (isClosed(catalog, this.#metadata.id)) throw new DatabaseReplaced();
    return recordsOf(catalog, this.#volume);
  }
}

/** The name of a database while another one has that of its path. */
export function interimName(token: DatabaseToken): string {
  return `quorlite-file-${token}`;
}
