import type { Socket } from 'node:net';
import { getSystemErrorName } from 'node:util';

import { shareReads } from '../../base/net/shared-reads.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { checkMemory } from '../../base/system/memory-watch.ts';
import type { MountFigures } from '../core/figures.ts';
import type { Question } from '../core/protocol.ts';
import { SEND_JOINED } from '../fuse/channel.ts';
import {
  decodeFrame,
  encodeMountAnswer,
  FrameSplitter,
  type HeldReply,
  type MountRequest,
  type TracedCall,
} from '../fuse/frames.ts';
import type { VolumeStore } from '../store/store.ts';

/** What a `MountRelay` connects. */
export interface MountRelayParts {
  readonly store: VolumeStore;
  /** Returns the store of another volume of the tenure. */
  readonly storeOf: (volume: string) => VolumeStore;
  readonly requests: Socket;
  readonly replies: Socket;
  readonly logger: Logger;
}

/** Passes a mount's requests to its store. It reads no further while the store's queue is full. */
export class MountRelay {
  readonly #parts: MountRelayParts;
  readonly #splitter = new FrameSplitter();
  /** The frames that are being passed on. It is empty whenever the relay is idle. */
  #frames: Buffer[] = [];
  /** The last message for which the mount was asked. */
  #asked = 0;
  /** Resolves when the last held reply has returned, or never will. */
  #lastHeld: Promise<unknown> = Promise.resolve();

  constructor(parts: MountRelayParts) {
    this.#parts = parts;
  }

  /** Starts the store, and lets the mount begin. */
  async start(): Promise<void> {
    const { store, requests, replies } = this.#parts;
    const start = await store.start();
    const splitter = new FrameSplitter();
    store.activity.figures = { usage: start.usage, calls: {} };
    this.#answer(start);
    replies.on('data', (chunk: Buffer) => {
      for (const frame of splitter.add(chunk))
        store.activity.figures = decodeFrame(frame) as MountFigures;
    });
    shareReads(requests, () => this.#splitter.copiedBytes);
    requests.on('data', (chunk: Buffer) => this.#onData(chunk));
  }

  /** Like `DurableCount.reach`, but also asks the mount for writes that it is still joining. */
  reach(count: number): Promise<void> | null {
    const { store, replies } = this.#parts;
    if (count > store.durableCount.taken && count > this.#asked) {
      this.#asked = count;
      replies.write(SEND_JOINED);
    }
    const reached = store.durableCount.reach(count);
    return reached && store.activity.timeAnswer(count, reached);
  }

  #onData(chunk: Buffer): void {
    const { store, requests } = this.#parts;
    checkMemory();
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
      if (request.kind === 'hold') this.#hold(request);
      else if (request.kind === 'path') store.activity.onPath(request.path);
      else if (request.kind === 'trace') void this.#log(request);
      else if (request.kind === 'after')
        await storeOf(request.volume).durableCount.reach(request.count);
      else if (request.kind === 'question') await this.#ask(request.question);
      else await store.activity.timeMessage(store.handle(request));
    }
    this.#frames = [];
    if (requests.isPaused()) requests.resume();
  }

  /** If the store fails, the call never returns, and the command is killed. */
  #hold({ until, call, reply }: HeldReply): void {
    const { store, replies } = this.#parts;
    this.#lastHeld = store.activity
      .timeCall(call, () => store.holdReply(until))
      .then(
        () => replies.write(reply),
        (error: unknown) => store.close(error),
      );
  }

  async #ask(question: Question): Promise<void> {
    const { store } = this.#parts;
    const handle = (): Promise<unknown> => store.handle({ kind: 'question', question });
    if (question.kind === 'room' || question.kind === 'space') return this.#answer(await handle());
    this.#answer(await store.activity.timeCall(question.kind === 'list' ? 'list' : 'read', handle));
  }

  /** Logs a call when it returns. */
  async #log({ call, thread, error, ms, isHeld }: TracedCall): Promise<void> {
    const { store, logger } = this.#parts;
    const fields = { volume: store.name, call, path: store.activity.path, thread };
    const heldAt = performance.now();
    if (isHeld) await this.#lastHeld;
    if (store.ended.aborted) return;
    logger.info?.('File call', {
      ...fields,
      ms: Number((ms + performance.now() - heldAt).toFixed(2)),
      ...(isHeld && { waited: true }),
      ...(error !== 0 && { error: getSystemErrorName(error) }),
    });
  }

  #answer(answer: unknown): void {
    const { requests } = this.#parts;
    requests.cork();
    for (const part of encodeMountAnswer(answer)) requests.write(part);
    requests.uncork();
  }
}
