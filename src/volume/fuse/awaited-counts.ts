import fs from 'node:fs';

import { type MountedVolume, type MountTask, stateFolderOf, waitRuleOf } from './channel.ts';
import type { MountRequest } from './frames.ts';
import { waitForRoom } from './full-disk.ts';
import { ReturnedMessages } from './returned-messages.ts';

/** The names of a volume's `AwaitedCountFile`s. */
export const COUNT_FILES = ['gate', 'ctimes', 'waits'] as const;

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
  constructor(stateFolder: string, name: (typeof COUNT_FILES)[number]) {
    this.#state = { kind: 'open', descriptor: fs.openSync(`${stateFolder}/${name}`, 'r+') };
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

  /** Under the gate, the messages of `own` also wait for the earlier calls on other volumes. */
  constructor(plan: MountTask, own: MountedVolume) {
    const counterOf = (volume: MountedVolume): AwaitedCountFile =>
      new AwaitedCountFile(stateFolderOf(plan, volume), 'gate');
    const ordered = waitRuleOf(plan, own) === 'gate' ? plan.volumes : [];
    this.#own = counterOf(own);
    this.#others = ordered
      .filter(({ name }) => name !== own.name)
      .map((other) => ({ volume: other.name, counter: counterOf(other), count: 0 }));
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
    if (returned.count > before) waitForRoom(() => this.#own.write(returned.count));
  }
}
