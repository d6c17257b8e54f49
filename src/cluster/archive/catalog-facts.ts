/**
 * The *facts* of a catalog are its users, the application's version, and the group, name and
 * settings of each database. Their hash is the XOR of one hash for each, so a change costs only as
 * much as it changes. Nothing here does I/O.
 */

import { createHash } from 'node:crypto';

import type { ClusterId } from '../../base/pure/ids.ts';
import type { Catalog } from '../catalog/records.ts';
import { settingsAnew } from '../history/publish.ts';
import type { CatalogChange } from './catalog-changes.ts';
import { type Archived, groupOf, keyOf, type Manifest } from './manifest.ts';

/** Returns the hash of the facts that a manifest has of `cluster`. */
export function factsInManifest(manifest: Manifest, cluster: ClusterId): string {
  let hash = hashOfUsers(manifest.users) ^ hashOfVersion(manifest.appVersion ?? null);
  for (const [key, archived] of Object.entries(manifest.databases))
    hash ^= hashOfArchived(cluster, key, archived);
  return hash.toString(16);
}

/** Returns the hash that a manifest of `cluster` has if it matches the catalog. */
export function factsInCatalog(catalog: Catalog, cluster: ClusterId): string {
  let hash = hashOfUsers([...catalog.users.entries()]) ^ hashOfVersion(catalog.orders.version);
  for (const record of catalog.databases.values())
    if (record.name !== null)
      hash ^= hashOf([keyOf(cluster, record.id), record.name, settingsAnew(record)]);
  return hash.toString(16);
}

/** Returns the hash after a change of a manifest whose facts have the hash `before`. */
export function factsAfter(
  manifest: Manifest,
  change: CatalogChange,
  { cluster, before }: { readonly cluster: ClusterId; readonly before: string },
): string {
  let hash = BigInt(`0x${before}`);
  for (const [key, archived] of Object.entries(change.databases)) {
    hash ^= hashOfArchived(cluster, key, manifest.databases[key]);
    hash ^= hashOfArchived(cluster, key, archived);
  }
  if (change.users !== undefined) hash ^= hashOfUsers(manifest.users) ^ hashOfUsers(change.users);
  if (change.appVersion !== undefined)
    hash ^= hashOfVersion(manifest.appVersion ?? null) ^ hashOfVersion(change.appVersion);
  return hash.toString(16);
}

function hashOfArchived(cluster: ClusterId, key: string, archived: Archived | undefined): bigint {
  if (archived?.endedMs !== null || key !== keyOf(cluster, groupOf(key))) return 0n;
  return hashOf([key, archived.name, archived.settings]);
}

function hashOfUsers(users: Manifest['users']): bigint {
  return hashOf(['users', users]);
}

function hashOfVersion(version: string | null): bigint {
  return hashOf(['version', version]);
}

function hashOf(fact: readonly unknown[]): bigint {
  const digest = createHash('sha256').update(JSON.stringify(fact, withSortedKeys)).digest('hex');
  return BigInt(`0x${digest.slice(0, 32)}`);
}

/** The writer uploads no settings that differ only in the order of their keys. */
function withSortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
