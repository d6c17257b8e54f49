import { relative } from 'node:path';

import { ROOT } from '../../scripts/root.ts';
import { MAIN } from '../cluster/program.ts';
import type { Machines } from '../cluster/run/machines.ts';
import { sh } from './volume-test.ts';

/** Starts a program as the user that `addUser` makes. */
export const AS_APP =
  'setpriv --reuid app --regid app --init-groups env -u NODE_COMPILE_CACHE -u TMPDIR';

/** The CLI in the package that `addUser` mounts, from the directory of a machine. */
export const SCRIPT: string = `../package/${relative(ROOT, MAIN)}`;

/** The package as every user can run it, from the directory of a machine. */
export const QUORLITE: string = `../node ${SCRIPT}`;

/** Gives the test's mount namespace the user `app`, and a /run and a /dev/fuse of its own. */
export async function addUser(machines: Machines): Promise<void> {
  await sh(
    machines.root,
    `chmod 755 .; mkdir package devices; touch node
     mount --bind -o ro '${ROOT}' package; mount --bind '${process.execPath}' node
     mount -t tmpfs none devices; mknod -m 666 devices/fuse c 10 229
     mount --bind devices/fuse /dev/fuse; mount -t tmpfs -o mode=755 none /run
     printf '%s\\n' root:x:0:0::/: app:x:4321:4321::/home/app:/bin/false > passwd
     printf '%s\\n' root:x:0: app:x:4321: media:x:4400:app > group
     mount --bind passwd /etc/passwd; mount --bind group /etc/group`,
  );
}

/**
 * Prints what a user namespace would change: the owner of root's files, a change to a supplementary
 * group, and the group of the set-group-ID program that `SET_GROUP_PROGRAM` makes.
 */
export const MACHINE_VIEW =
  'echo $(stat -c %u /; touch /run/open/f; chgrp media /run/open/f; ' +
  'stat -c %g /run/open/f; /run/id -g)';

export const SET_GROUP_PROGRAM = 'mkdir -m 777 /run/open; install -g 4500 -m 2755 /usr/bin/id /run';
