/**
 * The folder on a machine's own disk, below the mount. Paths in it have a character for each byte.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { FileAccess } from '../core/acl.ts';
import type { HostNames } from '../core/host-names.ts';
import type { Attributes } from '../core/protocol.ts';
import type { Xattrs } from '../core/xattrs.ts';
import type { ApplicationIdentity } from './application-identity.ts';

/** Why a folder or a file cannot be moved in. */
export const CHANGED = 'it has changed while it was read. Stop the programs that use it';

/** What a folder holds. */
export type FolderState =
  /** A note says that its content is in the volume with this id. */
  | { readonly kind: 'moved in'; readonly id: string }
  /** Its own content. Equal files give equal fingerprints, and none give null. */
  | { readonly kind: 'own'; readonly fingerprint: string | null };

/** The same with the layout. That is null for an empty folder, as the node itself would make it. */
export type FolderSurvey =
  | Extract<FolderState, { kind: 'moved in' }>
  | (Extract<FolderState, { kind: 'own' }> & { readonly layout: FolderLayout | null });

/** What a fingerprint leaves out: directories, owners, modes and extended attributes. */
export interface FolderLayout {
  readonly digest: string;
  /** The digest that the folder would have if it were empty. */
  readonly rootDigest: string;
  readonly xattrs: number;
  readonly directories: number;
  /** How many entries have another owner or group than the node. */
  readonly otherOwners: number;
  /** How many bits for the group and for others are clear, in all modes. */
  readonly deniedRights: number;
}

/** A name in a folder. A SQLite file includes its WAL. */
export interface SourceEntry {
  readonly path: string;
  readonly attributes: Attributes;
  readonly xattrs: Xattrs;
  /** The same text for all hard links of a file, or null if it has only this name. */
  readonly identity: string | null;
  /** Whether it is a SQLite file that can become a database as it is. */
  readonly isDatabase: boolean;
  /** Whether it is a SQLite file, other than one that only waits for its journal's rollback. */
  readonly isSqlite: boolean;
  /**
   * Yields the content of a regular file, in pieces of at most `PIECE_BYTES`. Those of a database
   * have whole pages. Others may come from `holeOf`.
   */
  readonly read: () => AsyncIterable<Uint8Array>;
  /** Repeats `read`, before the next entry is taken. An upload cannot do that. */
  readonly readAgain?: () => AsyncIterable<Uint8Array>;
}

/** A `read` throws this to leave its file out. For a database, it must precede the first piece. */
export class UnreadableFile extends Error {}

/**
 * The folder that is, or becomes, a volume. No method but `relativeOf` is called while it is
 * mounted. Each `state` and `survey` looks at all files anew. `walk` must follow one of them.
 */
export interface LocalFolder {
  /** Where it is, for messages. */
  readonly path: string;
  readonly application: ApplicationIdentity;
  readonly hostNames: HostNames | null;
  /** Returns where in the folder a file of the drivers, or a link's target, is. Else null. */
  relativeOf(driverPath: string): string | null;
  /** Returns the access and the owner of such a file, or null if this machine has none. */
  accessOf(path: string): Promise<(FileAccess & Pick<Attributes, 'uid' | 'gid'>) | null>;
  /** Returns the id in its note, or null. Unlike `state`, it reads no other file. */
  notedId(): string | null;
  /** `ignored` are the paths whose content the cluster has already. */
  state(ignored: ReadonlySet<string>): Promise<FolderState>;
  /** Like `state`, and adds what the nodes compare before a move-in. */
  survey(ignored: ReadonlySet<string>): Promise<FolderSurvey>;
  /** Yields the folder itself, with an empty path, and each directory before its entries. */
  walk(ignored: ReadonlySet<string>): AsyncIterable<SourceEntry>;
  /** Moves the content away, whole, and leaves the note. It continues after an interruption. */
  setAside(id: string): Promise<void>;
}

/** Like `walk`. @throws {QuorliteError} at its end, unless the folder still has the fingerprint */
export async function* unchangedEntries(
  folder: LocalFolder,
  ignored: ReadonlySet<string>,
  fingerprint: string | null,
): AsyncIterable<SourceEntry> {
  yield* folder.walk(ignored);
  const after = await folder.state(ignored);
  if (after.kind === 'own' && after.fingerprint === fingerprint) return;
  throw new QuorliteError('configuration', `Cannot move ${folder.path} in: ${CHANGED}`);
}
