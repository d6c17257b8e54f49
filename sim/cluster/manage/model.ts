/**
 * The promises of docs/guide/attached-volumes.md:
 *
 * - A volume that can be mounted has all the files that it was created with.
 * - A fork is one moment of its origin, no earlier than what was promised before the request.
 *   Nothing that happens to either changes the other.
 * - A drop takes all databases of a volume or none, and never a volume that is held.
 * - An undone drop gives what the last holder left, whichever volume had the name meanwhile.
 */

import { must } from '../../../src/base/pure/assert.ts';
import type { Folder } from '../../volume/folder.ts';
import { VolumeModel } from '../../volume/model.ts';

/** The contents of one volume, through all its tenures, drops and undos. */
export class VolumeLife extends VolumeModel {
  /** What the volume may have now, oldest first. */
  #possible: Folder[];
  /** The forks that are under way. */
  readonly #forks = new Set<VolumeLife>();

  constructor(possible: readonly Folder[]) {
    super(must(possible[0], () => 'A volume needs a content'));
    this.#possible = [];
    for (const folder of possible) this.onCall(0, folder);
  }

  /** Returns a fork of the present moment. */
  fork(): VolumeLife {
    return new VolumeLife(this.#possible);
  }

  /** Until the result is disposed, the fork may also be of a later moment. */
  leaveOpen(fork: VolumeLife): Disposable {
    this.#forks.add(fork);
    return { [Symbol.dispose]: () => this.#forks.delete(fork) };
  }

  override onFound(tenure: number, found: Folder): string | null {
    this.#possible = [found];
    return super.onFound(tenure, found);
  }

  override onCall(tenure: number, folder: Folder): void {
    this.#possible.push(folder);
    for (const fork of this.#forks) fork.onCall(0, folder);
    super.onCall(tenure, folder);
  }

  override onPromise(tenure: number, folder: Folder): string | null {
    this.#possible = [folder];
    return super.onPromise(tenure, folder);
  }
}
