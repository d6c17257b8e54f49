import type { Socket } from 'node:net';

import type { VolumeStore } from '../../../cluster/volume/store.ts';
import { SEND_JOINED } from '../../../volume/fuse/channel.ts';
import {
  decodeFrame,
  encodeMountAnswer,
  FrameSplitter,
  type MountRequest,
} from '../../../volume/fuse/frames.ts';

/** What a `MountRelay` connects. */
export interface MountRelayParts {
  readonly store: VolumeStore;
  /** Returns the store of another volume of the term. */
  readonly storeOf: (volume: string) => VolumeStore;
  readonly requests: Socket;
  readonly replies: Socket;
}

/** Passes a mount's requests to its store. It reads no further while the store's queue is full. */
export class MountRelay {
  readonly #parts: MountRelayParts;
  readonly #splitter = new FrameSplitter();
  /** The frames that are being passed on. It is empty whenever the relay is idle. */
  #frames: Buffer[] = [];
  /** The last message for which the mount was asked. */
  #asked = 0;

  constructor(parts: MountRelayParts) {
    this.#parts = parts;
  }

  /** Starts the store, and lets the mount begin. */
  async start(): Promise<void> {
    const { store, requests } = this.#parts;
    this.#answer(await store.start());
    requests.on('data', (chunk: Buffer) => this.#onData(chunk));
  }

  /** Like `VolumeGate.reach`, but also asks the mount for writes that it is still joining. */
  reach(count: number): Promise<void> | null {
    const { store, replies } = this.#parts;
    if (count > store.gate.taken && count > this.#asked) {
      this.#asked = count;
      replies.write(SEND_JOINED);
    }
    return store.gate.reach(count);
  }

  #onData(chunk: Buffer): void {
    const { store, requests } = this.#parts;
    const isBusy = this.#frames.length > 0;
    this.#frames.push(...this.#splitter.add(chunk));
    if (isBusy) requests.pause();
    else this.#passFrames().catch((error: unknown) => store.close(error));
  }

  async #passFrames(): Promise<void> {
    const { store, storeOf, requests } = this.#parts;
    // The loop also visits the frames that arrive while it waits.
    for (const frame of this.#frames) {
      const request = decodeFrame(frame) as MountRequest;
      if (request.kind === 'hold') this.#hold(request.reply);
      else if (request.kind === 'after') await storeOf(request.volume).gate.reach(request.count);
      else if (request.kind === 'question') this.#answer(await store.handle(request));
      else await store.handle(request);
    }
    this.#frames = [];
    if (requests.isPaused()) requests.resume();
  }

  /** If the store fails, the call never returns, and the command is killed. */
  #hold(reply: Uint8Array): void {
    const { store, replies } = this.#parts;
    store.durable().then(
      () => replies.write(reply),
      () => {},
    );
  }

  #answer(answer: unknown): void {
    const { requests } = this.#parts;
    requests.cork();
    for (const part of encodeMountAnswer(answer)) requests.write(part);
    requests.uncork();
  }
}
