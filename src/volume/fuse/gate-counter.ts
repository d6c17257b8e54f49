import fs from 'node:fs';

import type { MountedVolume } from './channel.ts';
import type { MountRequest } from './frames.ts';

/**
 * How many messages the calls on a volume have sent, as of the last call that has returned. The
 * number is the size of an empty file, which another process reads atomically and without waiting.
 */
export class GateCounter {
  #state: { kind: 'open'; descriptor: number } | { kind: 'closed'; count: number };

  constructor({ scratch }: MountedVolume) {
    this.#state = { kind: 'open', descriptor: fs.openSync(`${scratch}/gate`, 'a', 0o600) };
  }

  read(): number {
    const state = this.#state;
    return state.kind === 'open' ? fs.fstatSync(state.descriptor).size : state.count;
  }

  write(count: number): void {
    if (this.#state.kind === 'closed') throw new Error('The counter is closed');
    fs.ftruncateSync(this.#state.descriptor, count);
  }

  /** Keeps the last number for `read`. Call it once the mount has ended. */
  close(): void {
    const state = this.#state;
    this.#state = { kind: 'closed', count: this.read() };
    if (state.kind === 'open') fs.closeSync(state.descriptor);
  }
}

/** Counts the messages of one volume, and orders them behind earlier calls on the others. */
export class MountGate {
  readonly #own: GateCounter;
  readonly #others: { readonly volume: string; readonly counter: GateCounter; count: number }[];
  #count = 0;
  #published = 0;

  constructor(own: MountedVolume, all: readonly MountedVolume[]) {
    this.#own = new GateCounter(own);
    this.#others = all
      .filter(({ name }) => name !== own.name)
      .map((other) => ({ volume: other.name, counter: new GateCounter(other), count: 0 }));
  }

  /** Call it before each message that is no question. */
  beforeMessage(channel: { send(request: MountRequest): void }): void {
    this.#count++;
    for (const other of this.#others) {
      const count = other.counter.read();
      if (count > other.count) channel.send({ kind: 'after', volume: other.volume, count });
      other.count = count;
    }
  }

  /** Call it before each reply to the kernel. */
  publish(): void {
    if (this.#count > this.#published) this.#own.write(this.#count);
    this.#published = this.#count;
  }
}
