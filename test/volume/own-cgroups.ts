/** Cgroups for a test with its own mounts and processes. They lie below the test's own. */

import { randomUUID } from 'node:crypto';

import { holds, sh } from './volume-test.ts';

/** Shell commands that succeed where such cgroups can be made. */
export const CGROUPS = 'unshare -C mount -t cgroup2 none /mnt; test -w /mnt';

/** A cgroup of version 2, which its programs see as the root, with the child `node`. */
export class OwnCgroups implements AsyncDisposable {
  readonly root = `/sys/fs/cgroup/quorlite-test-${randomUUID()}`;

  static async make(): Promise<OwnCgroups> {
    const cgroups = new OwnCgroups();
    // A mount from a new namespace shows only the test's own cgroup.
    await sh(
      '/',
      `mount -t tmpfs none /sys/fs/cgroup; unshare -C mount -t cgroup2 none /sys/fs/cgroup
       mkdir -p ${cgroups.root}/node`,
    );
    return cgroups;
  }

  /** Starts a command line in `node`, with its output in the file `log`. */
  async start(directory: string, line: string): Promise<void> {
    await sh(
      directory,
      `echo 0 > ${this.root}/cgroup.procs
       unshare -C sh -ec 'mkdir -p $0; mountpoint -q $0 || mount --bind ${this.root} $0
         echo 0 > $0/node/cgroup.procs; exec "$@"' ${this.root}/view ${line} >log 2>&1 &`,
    );
  }

  /** Kills all processes of `node` at once. */
  async killNode(): Promise<void> {
    await sh(this.root, 'echo 1 > node/cgroup.kill');
  }

  /** Waits until no process is left. */
  async empty(): Promise<void> {
    await holds(this.root, "grep -qx 'populated 0' cgroup.events");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await sh(this.root, 'echo 1 > cgroup.kill; ! mountpoint -q view || umount -l view');
    await this.empty();
    await sh('/', `find ${this.root} -type d -delete`);
  }
}
