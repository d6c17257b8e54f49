/** The folders of attached volumes. Each is guarded before its volume is asked for. */

import path from 'node:path';

import { must } from '../../base/pure/assert.ts';
import { SerialByKey } from '../../base/system/serial.ts';
import { isLink, isVolumeFolder, withoutLinks } from '../../process/folders.ts';
import { resolveTrusted } from '../../process/pinned-path.ts';
import {
  type FolderGuard,
  type FolderPlace,
  guardFolder,
  type GuardOptions,
  type NodePaths,
  prepareFolder,
  problemOfPlace,
} from '../mount/folder-guard.ts';
import { isMounted } from '../mount/mounts.ts';
import { mountRefusal } from './protocol.ts';

/** What a folder is claimed for. */
export interface FolderUse extends GuardOptions {
  readonly volume: string;
}

interface ClaimedFolder {
  readonly volume: string;
  readonly guard: FolderGuard;
  claims: number;
}

/** The folders of one node that have a mount, or wait for one. */
export class MountFolders {
  readonly #node: NodePaths;
  readonly #claimed = new Map<string, ClaimedFolder>();
  readonly #turns = new SerialByKey<string>();

  constructor(node: NodePaths) {
    this.#node = node;
  }

  /**
   * Returns a path without links in its parents. It touches no volume.
   *
   * @throws {QuorliteError} `configuration` if no volume may be mounted there
   */
  resolve(directory: string): string {
    const parent = withoutLinks(path.dirname(directory), isMounted);
    if (parent === null) throw mountRefusal(`${directory} is in a volume. Choose another folder`);
    const folder = path.join(resolveTrusted(path.dirname(directory)), path.basename(directory));
    if (!this.#claimed.has(folder) && isVolumeFolder(folder))
      throw mountRefusal(`${folder} is a folder of quorlite run. Choose another folder`);
    if (!isVolumeFolder(folder) && !isMounted(folder) && isLink(folder))
      throw mountRefusal(`${folder} is a symbolic link. Give its target`);
    return folder;
  }

  /** Makes and covers a folder. Each claim needs its `drop`. */
  claim(place: FolderPlace, use: FolderUse): Promise<void> {
    const folder = place.path;
    return this.#turns.run(folder, async () => {
      const problem = problemOfPlace(place, use.kind, this.#node);
      if (problem !== null) throw mountRefusal(`${folder} ${problem}`);
      const claimed = this.#claimed.get(folder) ?? (await this.#prepare(folder, use));
      if (claimed.volume !== use.volume)
        throw mountRefusal(
          `${folder} is in use for the volume ${claimed.volume}. Choose another folder`,
        );
      claimed.claims++;
      this.#claimed.set(folder, claimed);
    });
  }

  /** Ends a claim. After the last one, the folder must have no mount of the volume. */
  drop(folder: string): Promise<void> {
    return this.#turns.run(folder, async () => {
      const claimed = must(this.#claimed.get(folder), () => `${folder} is not claimed`);
      if (--claimed.claims > 0) return;
      this.#claimed.delete(folder);
      await claimed.guard[Symbol.asyncDispose]();
    });
  }

  /** Runs `step` unless the folder is claimed. Resolves with whether it has run. */
  ifUnclaimed(folder: string, step: (folder: string) => Promise<void>): Promise<boolean> {
    return this.#turns.run(folder, async () => {
      if (this.#claimed.has(folder)) return false;
      await step(folder);
      return true;
    });
  }

  async #prepare(folder: string, use: FolderUse): Promise<ClaimedFolder> {
    const problem = await prepareFolder(folder, use.kind);
    if (problem !== null) throw mountRefusal(`${folder} ${problem}`);
    return { volume: use.volume, guard: await guardFolder(folder, use), claims: 0 };
  }
}
