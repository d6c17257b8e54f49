import fs from 'node:fs';

import type { MountedVolume } from './channel.ts';
import type { MountRequest } from './frames.ts';
import { ReturnedMessages } from './returned-messages.ts';

/**
 * For how many messages of a volume an answer must wait, as `ReturnedMessages` counts them. The
 * number is the size of an empty file, which another process reads atomically and without waiting.
 */
export class AwaitedCountFile {
  #state: { kind: 'open'; descriptor: number } | { kind: 'closed'; count: number };

  /**
   * The file `ctimes` has the number of the last message with ctimes, for a drain. The file `waits`
   * belongs to `WaitModeFile`.
   */
  constructor({ scratch }: MountedVolume, name: 'gate' | 'ctimes' | 'waits' = 'gate') {
    this.#state = { kind: 'open', descriptor: fs.openSync(`${scratch}/${name}`, 'a', 0o600) };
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

/** Tells the node which messages of one volume its answers must wait for. */
export class AwaitedCounts {
  readonly #own: AwaitedCountFile;
  readonly #others: {
    readonly volume: string;
    readonly counter: AwaitedCountFile;
    count: number;
  }[];
  readonly #returned = new ReturnedMessages();

  /** The messages of `own` also wait for the earlier calls on the `ordered` volumes. */
  constructor(own: MountedVolume, ordered: readonly MountedVolume[]) {
    this.#own = new AwaitedCountFile(own);
    this.#others = ordered
      .filter(({ name }) => name !== own.name)
      .map((other) => ({ volume: other.name, counter: new AwaitedCountFile(other), count: 0 }));
  }

  /** Call it before each message that is no question. */
  beforeMessage(channel: { send(request: MountRequest): void }): void {
    for (const other of this.#others) {
      const count = other.counter.read();
      if (count > other.count) channel.send({ kind: 'after', volume: other.volume, count });
      other.count = count;
    }
  }

  /** Call it before each reply to the kernel, with the arguments of `ReturnedMessages.onCall`. */
  publish(sent: number, waits: boolean): void {
    const returned = this.#returned;
    const before = returned.count;
    returned.onCall(sent, waits);
    if (returned.count > before) this.#own.write(returned.count);
  }
}
