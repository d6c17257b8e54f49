import fs from 'node:fs';

import { isSystemError, nullIf } from '../../../base/system/failures.ts';
import { readProcess } from '../../../process/processes.ts';
import { unlessStuck } from '../../../process/stuck.ts';
import type { ThreadId } from '../../core/open-files.ts';
import type { InodeNumber } from '../../core/protocol.ts';

/** A shared mapping on a file system without a device. `mprotect` can make each one writable. */
const SHARED_MAPPING = /^\S+ ...s \S+ 00:\S+ (\d+) /gm;

/** Reads which files the process of a thread has mapped; see proc_pid_maps(5). */
export class ProcessMaps {
  readonly #thread: ThreadId;
  #last: { readonly sizes: string; readonly inos: readonly InodeNumber[] } | null = null;

  constructor(thread: ThreadId) {
    // A server's files outlast the thread of the connection that has opened them.
    const leader = /^Tgid:\s+(\d+)$/m.exec(readProcess(thread, 'status'));
    this.#thread = leader === null ? thread : Number(leader[1]);
  }

  /**
   * Returns the mapped inodes that `matter`, or null if the process has ended or is hidden from
   * this one. A number may also belong to another file system.
   */
  async read(matters: (ino: InodeNumber) => boolean): Promise<readonly InodeNumber[] | null> {
    const sizes = this.#readSizes();
    if (sizes === null) return null;
    // The list is slow to read. A first mapping changes the sizes, but one may replace another.
    if (sizes === this.#last?.sizes && !this.#last.inos.some(matters)) return [];
    const reading = fs.promises.readFile(`/proc/${this.#thread}/maps`, 'latin1');
    const text = await unlessStuck(reading).catch(nullIf(isSystemError));
    if (text === null || text === '') return null;
    const inos = Array.from(text.matchAll(SHARED_MAPPING), ([, ino]) => Number(ino));
    this.#last = { sizes, inos };
    return inos.filter(matters);
  }

  /** Returns the mapped pages without the heap, and the resident pages of files. It never waits. */
  #readSizes(): string | null {
    const [size, , shared, , , data] = readProcess(this.#thread, 'statm').split(' ');
    return Number(size) > 0 ? `${Number(size) - Number(data)} ${shared}` : null;
  }
}
