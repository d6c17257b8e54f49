/**
 * Who may use the databases of volumes, and their copies. They have an application's keys.
 *
 * - Those with a volume's plain files need the permission `all`.
 * - Without users, a *closed* volume is only for root and the Unix user of the node. Other Unix
 *   users may then manage nothing either, since a new user, node or fork would give them the data.
 */

import { isDeepStrictEqual } from 'node:util';

import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { isMetadataDatabase, metadataDatabaseOf } from '../catalog/names.ts';
import { type Access, CLUSTER, type Resource, type VolumeRule } from './access.ts';
import { DATABASE_PERMISSIONS, type Permission } from './permission.ts';

/** The settings of a database that decide its protection. */
export type ProtectionSettings = Pick<DatabaseSettings, 'volume' | 'copyOf' | 'localUsers'>;

/** What the protection needs of the catalog. */
export interface ProtectedDatabases {
  /** The databases of all volumes. */
  readonly ofVolumes: Iterable<{
    readonly name: string | null;
    readonly settings: ProtectionSettings;
  }>;
  /** The folders of dropped volumes, whose data an undo would give. */
  readonly dropped?: readonly { readonly settings: ProtectionSettings }[];
  readonly settingsOf: (database: string) => ProtectionSettings | undefined;
}

/** The permissions on the cluster that lead to no data. */
const HARMLESS: ReadonlySet<Permission> = new Set(['status', 'ready', 'ui']);

const NEEDS_ALL = 'the all permission on the cluster, because it uses the files of a volume';
const NEEDS_OWNER =
  'root or the Unix user of the node, because the cluster has a volume and no users. Run it as ' +
  'one of them, or let them add users or open the volume. See quorlite help security.md';

/** The protection of volumes on one node. */
export class VolumeAccess {
  /** Whether each volume is open to all local users. */
  volumes: ReadonlyMap<string, boolean> = new Map();
  /** Called after each `follow`. */
  onFollowed: () => void = () => {};
  readonly #expectsVolume: boolean;
  #hasClosedDrop = false;
  #settingsOf: ProtectedDatabases['settingsOf'] = () => undefined;

  /** A node that `expectsVolume` is closed before the first one is made. */
  constructor(expectsVolume: boolean) {
    this.#expectsVolume = expectsVolume;
  }

  /** Whether other Unix users get only `ofOtherUnixUsers`. */
  get isClosed(): boolean {
    if (this.#hasClosedDrop) return true;
    if (this.volumes.size === 0) return this.#expectsVolume;
    return this.volumes.values().some((isOpen) => !isOpen);
  }

  /** The rule for a client that has logged in, and lacks the permission `all`. */
  readonly forUsers: VolumeRule = (permission, database) => {
    if (database === CLUSTER) return null;
    const isCopy = isCopyOfFiles(this.#settingsOf(database) ?? {});
    const hasFiles = isCopy || isMetadataDatabase(database);
    return hasFiles && DATABASE_PERMISSIONS.includes(permission) ? NEEDS_ALL : null;
  };

  /** The access of a client that is neither root nor the node's user. */
  readonly ofOtherUnixUsers: Access = {
    permits: (permission, database) => this.#isForAll(permission, database),
    rightsOn: () => undefined,
    volumeNeeds: (permission, database) =>
      this.#isForAll(permission, database) ? null : NEEDS_OWNER,
  };

  /** Takes the current catalog. Returns whether a volume was made, dropped, opened or closed. */
  follow({ ofVolumes, dropped = [], settingsOf }: ProtectedDatabases): boolean {
    const before = this.volumes;
    const volumes = new Map<string, boolean>();
    for (const { name, settings } of ofVolumes) {
      const { volume, localUsers } = settings;
      if (volume !== undefined && name === metadataDatabaseOf(volume))
        volumes.set(volume, localUsers !== false);
    }
    this.volumes = volumes;
    this.#hasClosedDrop = dropped.some(({ settings }) => settings.localUsers === false);
    this.#settingsOf = settingsOf;
    this.onFollowed();
    return !isDeepStrictEqual(before, volumes);
  }

  #isForAll(permission: Permission, database: Resource): boolean {
    if (HARMLESS.has(permission)) return true;
    if (permission === 'all' || !DATABASE_PERMISSIONS.includes(permission)) return false;
    if (database === CLUSTER) return true;
    const settings = this.#settingsOf(database);
    const volume = (settings?.volume ?? settings?.copyOf)?.split('/')[0];
    return volume === undefined ? !isMetadataDatabase(database) : this.volumes.get(volume) === true;
  }
}

/** Whether a database is a fork of the one with a volume's plain files. */
export function isCopyOfFiles({ copyOf }: ProtectionSettings): boolean {
  return copyOf?.includes('/') === false;
}
