import { execFileSync } from 'node:child_process';
import { renameSync, symlinkSync } from 'node:fs';
import path from 'node:path';

/** Delays each sync by the milliseconds that a symbolic link names. */
const SOURCE = `
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
static long delay_ms(void) {
  char text[32] = {0};
  const char *link = getenv("SYNC_DELAY_LINK");
  return link && readlink(link, text, 31) > 0 ? atol(text) : 0;
}
static void delay(void) { for (long ms = 0; ms < delay_ms(); ms += 20) usleep(20000); }
int fsync(int fd) { delay(); return syscall(SYS_fsync, fd); }
int fdatasync(int fd) { delay(); return syscall(SYS_fdatasync, fd); }
`;

/** A delay that no test outlasts. */
export const HANG_MS = 1_000_000_000;

/** After a sync of this length, a node syncs in the background, as on most cloud volumes. */
export const CLOUD_MS = 20;

/** Slows the syncs of running processes, with a preloaded library. It needs Linux and `cc`. */
export class SlowDisks {
  readonly #directory: string;
  readonly #library: string;

  constructor(directory: string) {
    this.#directory = directory;
    this.#library = path.join(directory, 'slow-disks.so');
    execFileSync('cc', ['-shared', '-fPIC', '-xc', '-', '-o', this.#library], { input: SOURCE });
  }

  /** Returns the command prefix for a node. It keeps the libraries that are preloaded already. */
  prefix(at: number): readonly string[] {
    const preload = 'LD_PRELOAD="$0 $LD_PRELOAD" exec "$@"';
    return ['env', `SYNC_DELAY_LINK=${this.#link(at)}`, 'sh', '-c', preload, this.#library];
  }

  /** Returns the variables that do the same for a node without other preloaded libraries. */
  environment(at: number): NodeJS.ProcessEnv {
    return { SYNC_DELAY_LINK: this.#link(at), LD_PRELOAD: this.#library };
  }

  /** Sets the delay of a node's syncs, also of those that are under way. */
  set(at: number, delayMs: number): void {
    const next = `${this.#link(at)}.next`;
    symlinkSync(String(delayMs), next);
    renameSync(next, this.#link(at));
  }

  #link(at: number): string {
    return path.join(this.#directory, `sync-delay-${at}`);
  }
}
