import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId } from '../../base/pure/ids.ts';
import type { Notes } from '../catalog/archive-notes.ts';
import type { Catalog } from '../catalog/records.ts';
import { survivedIn } from '../catalog/survived.ts';
import { lastWritten, type Manifest } from './manifest.ts';
import { type HasState, laterCatalogOf, newerInArchive, newerText } from './newer.ts';
import type { Reader } from './reader.ts';

/** A cluster that wants to write an archive. */
export interface Claimant {
  readonly cluster: ClusterId;
  /** Whether it has written with the keys that the archive has. */
  readonly isKnown: boolean;
  readonly notes: Notes;
  readonly catalog: Catalog;
  readonly hasState: HasState;
}

/** Says whether the cluster was restored from the archive's owner, and that has written since. */
export function originOf(
  manifest: Manifest,
  { cluster, notes }: Claimant,
): 'not restored' | 'silent' | 'written since' {
  const isRestored = manifest.cluster === notes.cluster && (notes.number ?? '') !== '';
  if (!isRestored || manifest.cluster === cluster) return 'not restored';
  return Number(notes.number) === lastWritten(manifest) ? 'silent' : 'written since';
}

/** @throws {QuorliteError} `wrong-cluster` or `corrupt` unless the cluster may write the archive */
export function checkOwner(reader: Reader, claimant: Claimant): void {
  const { manifest, damage } = reader;
  const { cluster: own, isKnown, notes } = claimant;
  const { cluster } = manifest;
  const remedy = 'Give this cluster a URL of its own';
  const isRestoredFromAll = cluster === notes.cluster && !reader.hidesObjects;
  if (damage !== null && cluster !== own && !isKnown && !isRestoredFromAll)
    throw new QuorliteError('corrupt', `${damage}. Use a new URL`);
  if (cluster === null || cluster === own) return;
  if (cluster !== notes.cluster) {
    const text =
      `it belongs to the cluster ${cluster}. If that has replaced this one, stop these nodes. ` +
      'If it is lost, restore it with --restore-from in new data directories, and keep the ' +
      'present ones. Otherwise, give this cluster a URL of its own';
    throw new QuorliteError('wrong-cluster', text);
  }
  if (originOf(manifest, claimant) === 'written since') {
    const text = `the cluster ${cluster}, from which this one was restored, still writes to it`;
    throw new QuorliteError('wrong-cluster', `${text}. ${remedy}`);
  }
  if ((notes.restore ?? 'done') !== 'done') {
    const text = 'this cluster has only a part of it. Finish the restore with --restore-from';
    throw new QuorliteError('wrong-cluster', text);
  }
  checkNothingIsLost(manifest, claimant);
}

/** After a takeover, the last state of the archive is that of the recovered node. */
function checkNothingIsLost(manifest: Manifest, claimant: Claimant): void {
  const survived = survivedIn(claimant.notes);
  if (survived?.cluster !== manifest.cluster || survived.archive === 'given up') return;
  const laterCatalog = laterCatalogOf(manifest, survived, claimant);
  const newer = newerInArchive(manifest, { ...claimant, survived, laterCatalog });
  if (newer.length === 0) return;
  throw new QuorliteError(
    'wrong-cluster',
    `it has ${newerText(newer)} that the recovered node may lack. Stop the nodes, and repeat ` +
      'quorlite recover on one of them, with the archive. It shows both sides, and lets you ' +
      'choose. Or give this cluster a URL of its own',
  );
}
