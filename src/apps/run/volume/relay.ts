import type { Socket } from 'node:net';

import type { VolumeStore } from '../../../cluster/volume/store.ts';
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

  constructor(parts: MountRelayParts) {
    this.#parts = parts;
  }

  /** Starts the store, and lets the mount begin. */
  async start(): Promise<void> {
    const { store, requests } = this.#parts;
    this.#answer(await store.start());
    requests.on('data', (chunk: Buffer) => this.#onData(chunk));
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
