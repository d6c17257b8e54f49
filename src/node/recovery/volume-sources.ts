/** Gets the state of a volume that a plan names, from the node or from the archive. */

import { parentOf, replaceFile } from '../../base/disk/replace-file.ts';
import { must } from '../../base/pure/assert.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { nullIf } from '../../base/system/failures.ts';
import { groupOf } from '../../cluster/archive/manifest.ts';
import { damageOf } from '../../cluster/archive/reader.ts';
import type { ArchiveSource } from '../../cluster/archive/restore.ts';
import { salvage } from '../../cluster/archive/salvage.ts';
import type { ConsistentState, OwnState } from '../../cluster/databases/recovery-plan.ts';
import { makePages } from '../../cluster/history/local-history.ts';
import { blobKeyOf } from '../../database/blobs/files.ts';
import { liveBlobsIn } from '../../database/blobs/rows.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import type { StatePlace } from '../../sqlite/pages/state-directory.ts';
import type { DatabaseToken } from '../../volume/core/protocol.ts';
import { type ArchivedMoment, choiceOf } from '../../volume/past/from-archive.ts';
import { redoIn } from '../../volume/past/redo-pages.ts';
import { findRedo } from '../../volume/tables/redo.ts';
import type { InstalledFile, InstalledVolume } from './install-volume.ts';
import { ownPagesOf, placeOfCopy } from './own-pages.ts';
import type { RecoveryParts } from './replace.ts';
import { loadCopy, saveCopy } from './state-copies.ts';

/** A state from the archive. With `damage`, some files are older than the others, or missing. */
export interface ArchivedVolume extends InstalledVolume {
  readonly damage: string | null;
}

/** Whether a database still has the state that the plan has found in it. */
export function isInPlace({ agent }: RecoveryParts, { group, isCurrent }: OwnState): boolean {
  return isCurrent && agent.catalog.databases.has(group);
}

/** With `copiesAll`, no file stays in its database. @throws {QuorliteError} */
export async function volumeFromNode(
  parts: RecoveryParts,
  { states: [metadata, ...others] }: ConsistentState,
  copiesAll: boolean,
): Promise<InstalledVolume> {
  const files = new Map<DatabaseToken, InstalledFile>();
  for (const state of others) {
    const stays = !copiesAll && isInPlace(parts, state);
    const content = stays ? state.index : () => ownPagesOf(parts, state);
    files.set(tokenOf(state), { ...state, content });
  }
  const rebuilt = await ownPagesOf(parts, metadata);
  using unused = new CleanupStack();
  const batch = redoIn(unused.use(rebuilt.pages));
  const redo = others.flatMap((file) => findRedo(batch, tokenOf(file), { metadata, file }) ?? []);
  unused.move();
  return { metadata: rebuilt, settings: metadata.settings, files, redo };
}

/** Downloads all SQLite files, so that any damage shows before a change. @throws {QuorliteError} */
export async function volumeFromArchive(
  parts: RecoveryParts,
  archive: ArchiveSource,
  { metadata, files: states }: ArchivedMoment,
): Promise<ArchivedVolume> {
  const files = new Map<DatabaseToken, InstalledFile>();
  let damage: string | null = null;
  for (const [token, state] of states) {
    const found = await salvage(archive, choiceOf(state)).catch(damageOf);
    damage ??= typeof found === 'string' ? found : found.damage;
    if (typeof found === 'string') continue;
    using _pages = found.pages;
    const place = placeOfCopy(parts, `archived-${files.size}`);
    place.disk.makeDirectory(parentOf(place.path));
    await saveCopy(place, found);
    const { key, lineage, name, settings } = state.group;
    const content = (): ReturnType<typeof loadCopy> =>
      loadCopy(place, (bytes) => makePages(parts, bytes));
    files.set(token, { group: groupOf(key), isFirst: key === lineage, name, settings, content });
  }
  return { metadata, settings: metadata.group.settings, files, redo: [], damage };
}

/** Durably notes the damage of a state, for an attempt that finds the state installed. */
export function noteDamage(parts: RecoveryParts, volume: string, damage: string | null): void {
  const { disk, path } = placeOfDamage(parts, volume);
  if (damage === null && !disk.exists(path)) return;
  disk.makeDirectory(parentOf(path));
  disk.syncDirectory(parentOf(parentOf(path)));
  replaceFile(disk, path, encodeText(damage ?? ''));
}

/** Returns what `noteDamage` was last given. */
export function notedDamage(parts: RecoveryParts, volume: string): string | null {
  const { disk, path } = placeOfDamage(parts, volume);
  const text = disk.exists(path) ? decodeText(disk.readAll(path)) : '';
  return text === '' ? null : text;
}

/** Gives the volume `to` the blobs that a state of the volume `from` names, if they exist. */
export async function copyBlobs(
  { node }: RecoveryParts,
  metadata: PageFile,
  { from, to }: { readonly from: string; readonly to: string },
): Promise<void> {
  const source = node.blobs.ofVolume(from);
  const target = node.blobs.ofVolume(to);
  for (const ref of liveBlobsIn(metadata)) {
    // After a power loss, the header of a blob may lag behind its content.
    if (!source.has(ref)) await source.fetch(ref).catch(nullIf('not-kept'));
    if (!source.has(ref)) continue;
    const stored = source.files.read(ref.id, { from: 0, to: ref.length });
    await target.put({ ref, from: 0, stored });
  }
}

function placeOfDamage(parts: RecoveryParts, volume: string): StatePlace {
  return placeOfCopy(parts, `damage-${blobKeyOf(volume)}`);
}

function tokenOf({ token, name }: ConsistentState['states'][number]): DatabaseToken {
  return must(token, () => `${name} has no token`);
}
