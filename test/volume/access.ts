/** What the tests of owners, extended attributes and ACLs share. */

import { sh } from './volume-test.ts';

/** Shell commands that succeed where those tests can run. */
export const ACCESS_TOOLS = 'getfattr --version; setfacl --version; rsync --version';

/** Defines `as USER GROUP COMMAND...` for a script. */
export const AS = 'as() { setpriv --reuid $1 --regid $2 --clear-groups "${@:3}"; }';

/** Makes the file `key` for the user 1234. Its mode, 660, seems to admit its group 2000. */
export const SHARED_KEY = `echo key > key; chgrp 2000 key; chmod 600 key
  setfacl -m u:1234:rw key; setfattr -n user.mime -v text key`;

/** Describes the modes, owners, extended attributes and ACLs of all files of a directory. */
export function describeAccess(directory: string): Promise<string> {
  return sh(
    directory,
    `export LC_ALL=C; find . -printf '%p %y %m %U:%G\\n' | sort
     find . -print0 | sort -z | xargs -0 getfattr -hd -m - -e hex`,
  );
}

/** Returns who can read a file: the user 1234, and a member of the group 2000. */
export function readersOf(file: string): Promise<string> {
  return sh(
    '/',
    `${AS}; ! as 1234 1234 cat '${file}' > /dev/null || echo user
     ! as 99 2000 cat '${file}' > /dev/null || echo group`,
  );
}
