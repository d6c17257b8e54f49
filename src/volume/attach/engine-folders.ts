/** The temporary folders at which Docker's plugin and the CSI driver mount volumes. */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

import { must } from '../../base/pure/assert.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { LocalMounts, MountUseRequest } from './local-mounts.ts';
import type { MountUse } from './shared-mount.ts';

/** An engine's use of one volume. */
export type EngineMountUse = Pick<MountUse, 'ended' | 'release'> & { readonly path: string };

/** The folders in one parent. Call `prepare` first. */
export class EngineFolders {
  readonly #mounts: LocalMounts;
  readonly #parent: string;

  constructor(mounts: LocalMounts, parent: string) {
    this.#mounts = mounts;
    this.#parent = parent;
  }

  /** Makes the parent, and deletes the folders that a killed node has left. */
  async prepare(logger: Logger): Promise<void> {
    fs.mkdirSync(this.#parent, { recursive: true, mode: 0o700 });
    for (const name of fs.readdirSync(this.#parent))
      await this.#mounts.discard(path.join(this.#parent, name)).catch((error: unknown) => {
        logger.warn?.('Cannot delete the folder of an earlier mount', { reason: messageOf(error) });
      });
  }

  /** Each use has a new folder, so an engine that remembers an earlier one finds nothing there. */
  async acquire(
    volume: string,
    request: Omit<MountUseRequest, 'user' | 'force'>,
  ): Promise<EngineMountUse> {
    const directory = path.join(this.#parent, `${volume}.${randomBytes(4).toString('hex')}`);
    const mountUse = await this.#mounts.acquire([{ volume, directory }], {
      ...request,
      user: 'engine',
      force: false,
    });
    return { ...mountUse, path: must(mountUse.folders[0], () => `${volume} has no folder`).path };
  }
}
