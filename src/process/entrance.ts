/** The command line that starts a program as a process of an instance. */

import fs from 'node:fs';

/** What a new process does before it becomes the program. */
export interface Entrance {
  /** The instance's mark. */
  readonly mark: string;
  /** The words that enter the instance's namespaces. */
  readonly namespaces: readonly string[];
  /** The working directory, if a mount covers it or it lies in another namespace. */
  readonly directory: string | null;
}

/** What a process needs to reach the data of the active instance. */
export type JobAccess =
  /** The mounts are visible wherever those of the node's namespace are. */
  | { readonly kind: 'machine'; readonly paths: readonly string[] }
  /** They are in the namespaces of that process, which only its user can enter. */
  | { readonly kind: 'private'; readonly pid: number; readonly uid: number }
  | { readonly kind: 'drivers'; readonly socket: string; readonly variables: NodeJS.ProcessEnv };

/** dash calls the limit `-w`, and the other shells `-x`. */
const SET_MARK = 'ulimit -S -x "$1" 2>/dev/null || ulimit -S -w "$1"';

const AWAIT_WATCHDOG = 'read -r _ <&3 || exit; exec 3<&-';

/**
 * Returns the words that run `words` inside an instance. With `awaitsWatchdog`, the process first
 * reads a line from its descriptor 3. The shell looks for the program, because `spawn` would block
 * the node while the program is read from a volume.
 */
export function entering(
  { mark, namespaces, directory }: Entrance,
  words: readonly string[],
  { awaitsWatchdog, tag }: { readonly awaitsWatchdog: boolean; readonly tag: number | null },
): string[] {
  const steps = [];
  if (tag !== null && process.platform === 'linux') steps.push(`ulimit -S -m ${tag} 2>/dev/null`);
  if (process.platform === 'linux') steps.push(SET_MARK);
  if (awaitsWatchdog) steps.push(AWAIT_WATCHDOG);
  if (directory !== null) steps.push('cd -P "$2" || exit');
  steps.push('shift 2', 'exec "$@"');
  return [
    ...namespaces,
    ...shell(),
    '-c',
    steps.join('; '),
    'quorlite',
    mark,
    directory ?? '',
    ...words,
  ];
}

/** Returns a shell. dash drops variables such as `server.port`, which bash and BusyBox pass on. */
export function shell(): readonly string[] {
  return fs.existsSync('/bin/bash') ? ['/bin/bash', '--norc', '-p'] : ['/bin/sh'];
}
