import { assert, must } from '../../base/pure/assert.ts';
import {
  type CommitStamp,
  type DatabaseToken,
  type MetadataChange,
  PAGE_BYTES,
  PIECE_BYTES,
} from '../core/protocol.ts';
import { concernsDatabase, MetadataBatch } from '../tables/metadata-batch.ts';
import type { NumberedPage } from '../tables/page-parts.ts';
import { CommitBatch } from './commit-batch.ts';
import { bytesOfChange } from './held-updates.ts';

/** How a change can join a batch: without a further database, only in a joint batch, or not. */
export type Fit = 'plainly' | 'jointly' | 'not';

/** More changes, or more bytes, could make a batch too large by joining it. */
export const JOINED_MAX: Readonly<Record<'changes' | 'bytes', number>> = {
  changes: 64,
  bytes: PIECE_BYTES,
};

/** Storing a larger commit twice takes longer than a round of its own. */
const JOINT_COMMIT_BYTES_MAX = 262_144;

/**
 * Consecutive changes of a volume that take effect together. A batch is *joint* if it concerns
 * several databases, of which the metadata database may be one; see `tables/redo.ts`.
 */
export class VolumeBatch {
  readonly kind = 'batch';
  #files: MetadataBatch | null = null;
  readonly #commits = new Map<DatabaseToken, CommitBatch>();
  #commitBytes = 0;
  #largestCommitBytes = 0;
  /** Whether it changes the inode of a database. That must keep its order with the commits. */
  #changesLinks = false;

  /** Its changes of the metadata database. */
  get files(): MetadataBatch | null {
    return this.#files;
  }

  get commits(): ReadonlyMap<DatabaseToken, CommitBatch> {
    return this.#commits;
  }

  get bytes(): number {
    return this.#commitBytes + (this.#files?.bytes ?? 0);
  }

  get isJoint(): boolean {
    return this.#commits.size + Number(this.#files !== null) > 1;
  }

  /** Its commits, if it has only those of one database. */
  get soleCommit(): CommitBatch | null {
    const [first = null] = this.#commits.values();
    return this.isJoint ? null : first;
  }

  fitOfChanges(changes: readonly MetadataChange[]): Fit {
    if (this.#files?.isFull === true || !isSmall(changes)) return 'not';
    if (this.#commits.size === 0) return 'plainly';
    // The stamp of a commit is stored later, and would replace a database's new attributes.
    const mayFollowCommit = !changes.some((one) => one.kind === 'ctimes' || concernsDatabase(one));
    return mayFollowCommit && this.#mayBeJoint(0) ? 'jointly' : 'not';
  }

  fitOfCommit(token: DatabaseToken, pages: readonly NumberedPage[]): Fit {
    const bytes = pages.length * PAGE_BYTES;
    if (this.soleCommit?.token !== token) return this.#mayBeJoint(bytes) ? 'jointly' : 'not';
    return this.#commitBytes + bytes <= PIECE_BYTES ? 'plainly' : 'not';
  }

  /** See `CommitBatch.mayOverlap`. */
  mayOverlap({ soleCommit: later }: VolumeBatch): boolean {
    return later !== null && this.soleCommit?.mayOverlap(later) === true;
  }

  /** Begins the changes of the metadata with the stamps of earlier commits. */
  beginFiles(stamps: ReadonlyMap<DatabaseToken, CommitStamp>): void {
    assert(this.#files === null, () => 'The batch has changes of files already');
    this.#files = new MetadataBatch();
    for (const [token, stamp] of stamps) this.#files.stamp(token, stamp);
  }

  /** Call `beginFiles` first. */
  addChanges(changes: readonly MetadataChange[]): void {
    const files = must(this.#files, () => 'The changes of files have not begun');
    for (const change of changes) files.add(change);
    this.#changesLinks ||= changes.some(concernsDatabase);
  }

  /** Returns the commits of that database. */
  addCommit(token: DatabaseToken, pages: readonly NumberedPage[]): CommitBatch {
    const commit = this.#commits.get(token) ?? new CommitBatch(token);
    this.#commits.set(token, commit);
    commit.add(pages);
    this.#commitBytes += pages.length * PAGE_BYTES;
    this.#largestCommitBytes = Math.max(this.#largestCommitBytes, pages.length * PAGE_BYTES);
    return commit;
  }

  /** Whether it can be joint with `bytes` more of commits. A commit that waits overlaps instead. */
  #mayBeJoint(bytes: number): boolean {
    if (this.#changesLinks || this.#files?.isFull === true) return false;
    if (Math.max(bytes, this.#largestCommitBytes) > JOINT_COMMIT_BYTES_MAX) return false;
    return this.#commitBytes + bytes <= PIECE_BYTES && this.soleCommit?.hasReturned !== false;
  }
}

function isSmall(changes: readonly MetadataChange[]): boolean {
  const bytes = changes.reduce((sum, one) => sum + bytesOfChange(one), 0);
  return changes.length <= JOINED_MAX.changes && bytes <= JOINED_MAX.bytes;
}
