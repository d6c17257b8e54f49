import fs from 'node:fs';

import { until } from '../../cluster/nodes.ts';

const OWN = /:memory:(.*)/.exec(fs.readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '';

/** The memory cgroup of this process, in version 1. */
const PARENT = `/sys/fs/cgroup/memory${OWN}`;

/** A shell command that fails unless a `MemoryGroup` can be made. */
export const MEMORY_GROUP_NEEDS: string = `ls ${PARENT}/memory.oom_control; test -w ${PARENT}`;

/** A child of this process's memory cgroup, without swap. Dispose it after its processes. */
export class MemoryGroup implements AsyncDisposable {
  readonly #path = fs.mkdtempSync(`${PARENT}/quorlite-test-`);

  constructor(bytes: number) {
    this.setLimit(bytes);
    fs.writeFileSync(`${this.#path}/memory.swappiness`, '0');
  }

  /** A process enters the group by writing 0 to this file. */
  get entrance(): string {
    return `${this.#path}/cgroup.procs`;
  }

  /** How many processes the kernel has killed for the limit. */
  get kills(): number {
    return this.#read('memory.oom_control', 'oom_kill');
  }

  /** The memory of its processes that is no copy of a file. */
  get anonymousBytes(): number {
    return this.#read('memory.stat', 'rss');
  }

  setLimit(bytes: number): void {
    fs.writeFileSync(`${this.#path}/memory.limit_in_bytes`, String(bytes));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await until('an empty cgroup', () => fs.readFileSync(this.entrance).length === 0 || null);
    fs.rmdirSync(this.#path);
  }

  #read(file: string, field: string): number {
    const text = fs.readFileSync(`${this.#path}/${file}`, 'utf8');
    return Number(new RegExp(`^${field} (\\d+)`, 'm').exec(text)?.[1]);
  }
}
