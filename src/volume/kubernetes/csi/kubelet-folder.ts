import fs from 'node:fs';
import path from 'node:path';

import { isSystemError } from '../../../base/system/failures.ts';
import { withoutLinks } from '../../../process/folders.ts';
import { CSI_MOUNTS_FOLDER } from '../../../process/kubelet-paths.ts';
import { isVolumeMount } from '../../../process/mount-sources.ts';
import { readMountTable } from '../../../process/mount-table.ts';
import { resolveTrusted } from '../../../process/pinned-path.ts';
import { DRIVER } from '../names.ts';

/** The places in kubelet's folder that the driver uses. The paths have no symbolic links. */
export class KubeletFolder {
  readonly root: string;
  readonly pods: string;
  readonly csiSocket: string;
  readonly registrationSocket: string;
  /** The parent of the driver's own mounts. */
  readonly mounts: string;
  /** Where `root` really is on the machine. MicroK8s has only a link at the usual place. */
  readonly #rootOnMachine: string;

  /** `machine` leads to the root directory of the machine, from within a container. */
  constructor(root: string, machine = '/proc/1/root') {
    this.root = resolveTrusted(root);
    this.#rootOnMachine = followLink(machine, this.root);
    this.pods = resolveTrusted(path.join(root, 'pods'));
    this.csiSocket = path.join(this.root, 'plugins', DRIVER, 'csi.sock');
    this.registrationSocket = path.join(this.root, 'plugins_registry', `${DRIVER}.sock`);
    this.mounts = path.join(this.root, 'plugins', DRIVER, CSI_MOUNTS_FOLDER);
  }

  /**
   * Returns a target's path without links in its parents, and touches no volume. Returns null for a
   * path in a volume, or outside `pods`, where a mount might not reach kubelet.
   */
  resolveTarget(given: string): string | null {
    if (!path.isAbsolute(given) || given.includes('\0')) return null;
    const volumes = readMountTable('self').filter(isVolumeMount);
    const isVolume = (folder: string): boolean => volumes.some(({ point }) => point === folder);
    const prefix = `${this.#rootOnMachine}/`;
    const own = given.startsWith(prefix) ? `${this.root}/${given.slice(prefix.length)}` : given;
    const parent = withoutLinks(path.dirname(own), isVolume);
    if (parent === null) return null;
    const target = path.join(parent, path.basename(given));
    return target.startsWith(`${this.pods}/`) ? target : null;
  }
}

/** Returns the path itself unless the machine has a link there. */
function followLink(machine: string, file: string): string {
  try {
    return path.resolve(path.dirname(file), fs.readlinkSync(`${machine}${file}`));
  } catch (error) {
    if (isSystemError(error)) return file;
    throw error;
  }
}
