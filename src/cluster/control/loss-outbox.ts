/**
 * The losses that a node has seen, and the catalog does not have yet. Many losses happen while
 * there is no majority, or as the node stops, so they wait in the file `losses.json`.
 */

import type { Disk } from '../../base/disk/disk.ts';
import { readWhatIsLeft } from '../../base/disk/read-part.ts';
import { parentOf, replaceFile } from '../../base/disk/replace-file.ts';
import { decodeStateFile, encodeStateFile } from '../../base/disk/state-file.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { type Problem, problemKeyOf } from '../../base/pure/problems/problem.ts';
import type { Scope } from '../../base/system/scope.ts';
import { furtherLoss, LOSSES_MAX } from '../catalog/losses.ts';

const FORMAT = 1;

/** The file exists only while a loss waits. */
export class LossOutbox {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #scope: Scope;
  readonly #losses = new Map<string, Problem>();
  #isSaved = true;

  constructor(disk: Disk, directory: string, scope: Scope) {
    this.#disk = disk;
    this.#path = `${directory}/losses.json`;
    this.#scope = scope;
    if (disk.exists(this.#path)) this.#load();
  }

  get losses(): Problem[] {
    return [...this.#losses.values()];
  }

  /** Returns when the loss is on disk, unless the disk fails. A repeat changes only `last`. */
  add(loss: Problem): void {
    const kept = this.#hasRoomFor(loss) ? loss : furtherLoss(loss);
    const key = problemKeyOf(kept);
    const known = this.#losses.get(key);
    this.#losses.set(key, known === undefined ? kept : { ...known, last: loss.since });
    if (known === undefined) this.#save();
  }

  /** Forgets the losses that the catalog has now, unless they have happened again meanwhile. */
  remove(stored: readonly Problem[]): void {
    for (const [key, loss] of this.#losses) if (stored.includes(loss)) this.#losses.delete(key);
    this.#save();
  }

  /** Writes the file if the last attempt has failed. */
  saveAgain(): void {
    if (!this.#isSaved) this.#save();
  }

  #hasRoomFor(loss: Problem): boolean {
    if (this.#losses.has(problemKeyOf(loss))) return true;
    return this.losses.filter(({ kind }) => kind === loss.kind).length < LOSSES_MAX;
  }

  #load(): void {
    const bytes = readWhatIsLeft(this.#disk, this.#path);
    const losses = decodeStateFile(FORMAT, bytes) as readonly Problem[] | null;
    if (losses === null) problemsOf(this.#scope.logger).raise({ kind: 'loss-unreadable' });
    else for (const loss of losses) this.#losses.set(problemKeyOf(loss), loss);
  }

  /** A failure is only logged, because the catalog can still get the losses from memory. */
  #save(): void {
    const wasSaved = this.#isSaved;
    try {
      this.#write();
      this.#isSaved = true;
    } catch (error) {
      this.#isSaved = false;
      if (this.#scope.expect(error, 'disk', 'disk-full') && wasSaved)
        this.#scope.logger.warn?.('Cannot update losses.json', { reason: messageOf(error) });
    }
  }

  #write(): void {
    if (this.#losses.size > 0) {
      replaceFile(this.#disk, this.#path, encodeStateFile(FORMAT, this.losses));
    } else if (this.#disk.exists(this.#path)) {
      this.#disk.remove(this.#path);
      this.#disk.syncDirectory(parentOf(this.#path));
    }
  }
}
