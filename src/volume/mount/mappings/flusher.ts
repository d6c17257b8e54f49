/**
 * The process that closes files to flush them; see fuse/flush-directory.ts. A thread cannot do
 * that: a call on a dead mount waits until the node and the mount's process have ended.
 *
 * The flusher has its own session, and neither the mark nor the UTS namespace of the application.
 * It holds no descriptor of /dev/fuse, and ends with its input. POSIX locks belong to a process,
 * so its `close` releases none.
 */

import { spawn } from 'node:child_process';
import type { Writable } from 'node:stream';

import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { SYSTEM_ENVIRONMENT } from '../../../base/system/system-programs.ts';
import type { InodeNumber } from '../../core/protocol.ts';
import { EVICTION_NAME } from '../../fuse/evictions.ts';
import { END_NAME, SYNC_NAME } from '../../fuse/flush-directory.ts';

/** Where a flusher works. */
export interface FlusherSite {
  /** The words that start a program where it sees the mount. */
  readonly namespaces: readonly string[];
  /** Returns folders that may show the volume. An attached volume can lose its first one. */
  readonly folders: () => readonly string[];
  /** The name of the mount's flush directory. */
  readonly name: string;
}

/**
 * The job of fuse/evictions.ts. Its `open` must get descriptor 3 at once: a shell would otherwise
 * close another, which waits for the file's lock before Linux 5.16. Without `-d`, the `sync` of
 * uutils ignores its file, and syncs the whole machine.
 */
const EVICT = `evict() {
  exec 3<&-
  while test -s ${EVICTION_NAME.next}; do
    { sync -d ${EVICTION_NAME.lock}; test -e ${EVICTION_NAME.unlocked}; } &
    test -e ${EVICTION_NAME.opened} 3<${EVICTION_NAME.open}
    wait
    test -e ${EVICTION_NAME.lock}; test -e ${EVICTION_NAME.open}
  done
}`;

/** The line that starts that job. With `command eval`, the flusher survives a failed fork. */
const EVICT_LINE = 'evict';

/** Other lines are rounds. The mount reports which files were closed, so errors are of no use. */
const SCRIPT = `trap '' TERM HUP INT USR1
until cd -P "$1/$NAME"; do shift; test $# != 0 || exit; done
exec 2>/dev/null
${EVICT}
while read -r files; do
  if test "$files" = ${EVICT_LINE}; then wait; command eval 'evict &'; continue; fi
  missed=
  for file in $files; do command exec 3<"$file" && exec 3<&- || missed=yes; done
  if test "$missed" && command exec 3<${SYNC_NAME}; then
    sync -f /proc/self/fd/3 || exit
    exec 3<&-
  fi
  test -e ${END_NAME} || exit
done`;

/** The flusher of one volume. It stops its scope if it ends, and ends if the scope stops. */
export class Flusher {
  readonly #input: Writable;

  constructor({ namespaces, folders, name }: FlusherSite, scope: Scope) {
    const [program, ...words] = [...namespaces, '/bin/sh', '-c', SCRIPT, 'quorlite-flusher'];
    const child = spawn(program, [...words, ...folders()], {
      cwd: '/',
      detached: true,
      env: { ...SYSTEM_ENVIRONMENT, NAME: name },
      stdio: ['pipe', 'ignore', 'pipe'],
    });
    let complaint = '';
    child.on('error', (error) => scope.stop(flushFailure(error.message)));
    child.on('close', () => scope.stop(flushFailure(`the flusher has ended${complaint}`)));
    child.stderr.setEncoding('utf8').once('data', (text: string) => {
      complaint = `: ${text.trim()}`;
    });
    // The exit reports a broken pipe.
    this.#input = child.stdin.on('error', () => {});
    scope.onStop(() => child.kill('SIGKILL'));
  }

  /** Begins a round, whose end the mount reports. */
  begin(inos: Iterable<InodeNumber>): void {
    this.#input.write(`${[...inos].join(' ')}\n`);
  }

  /** Starts the job that evicts idle files. The last one must have no file left. */
  evict(): void {
    this.#input.write(`${EVICT_LINE}\n`);
  }
}

/** Returns the error that ends a tenure whose stores may be missing. */
export function flushFailure(cause: string): QuorliteError {
  return new QuorliteError('disk', `Cannot save writes made through mmap: ${cause}`);
}
