import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/** The file name of the multithreaded variant of libfaketime. */
export const FAKETIME_NAME = 'libfaketimeMT.so.1';

/** Returns the path of libfaketime, or null if it is not installed. */
export function findFaketime(): string | null {
  const folders = ['/usr/lib', '/usr/lib64', '/usr/local/lib'];
  const below = existsSync('/usr/lib') ? readdirSync('/usr/lib') : [];
  const candidates = [...folders, ...below.map((name) => path.join('/usr/lib', name))];
  const paths = candidates.map((folder) => path.join(folder, 'faketime', FAKETIME_NAME));
  return paths.find((file) => existsSync(file)) ?? null;
}

/** Sets the wall clocks of running nodes. Their monotonic clocks are not affected. */
export class WallClocks {
  readonly #directory: string;
  readonly #library: string;

  constructor(directory: string, library: string) {
    this.#directory = directory;
    this.#library = library;
  }

  /**
   * Returns the command prefix that starts a node with a fake wall clock. The node sees a change
   * after at most `delayS` seconds. Without a delay, it reads a file whenever it reads the clock.
   */
  prefix(at: number, { delayS }: { readonly delayS: number } = { delayS: 0 }): readonly string[] {
    this.set(at, 0);
    return [
      'env',
      `LD_PRELOAD=${this.#library}`,
      `FAKETIME_TIMESTAMP_FILE=${this.#file(at)}`,
      delayS === 0 ? 'FAKETIME_NO_CACHE=1' : `FAKETIME_CACHE_DURATION=${delayS}`,
      'FAKETIME_DONT_FAKE_MONOTONIC=1',
      // Do not fake file timestamps, which quorlite does not read.
      'NO_FAKE_STAT=1',
    ];
  }

  /** Sets a node's wall clock to the real time plus `offsetS` seconds. */
  set(at: number, offsetS: number): void {
    // Replace the file atomically, because the node reads it whenever it looks at the clock.
    const next = `${this.#file(at)}.next`;
    writeFileSync(next, `${offsetS < 0 ? '' : '+'}${offsetS}`);
    renameSync(next, this.#file(at));
  }

  #file(at: number): string {
    return path.join(this.#directory, `calendar-${at}`);
  }
}
