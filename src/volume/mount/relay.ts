import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { getSystemErrorName } from 'node:util';

import { shareReads } from '../../base/net/shared-reads.ts';
import { checkMemory } from '../../base/system/memory-watch.ts';
import { Scope, type ScopePorts } from '../../base/system/scope.ts';
import { within } from '../../base/system/waiting.ts';
import type { Question } from '../core/protocol.ts';
import { type MountReport, type MountStart, SEND_JOINED } from '../fuse/channel.ts';
import {
  decodeFrame,
  encodeMountAnswer,
  FrameSplitter,
  type HeldPause,
  type HeldReply,
  type MountRequest,
  type TracedCall,
} from '../fuse/frames.ts';
import type { VolumeStore } from '../store/store.ts';
import { type FlusherSite, flushFailure } from './mappings/flusher.ts';
import { MappingFlushes } from './mappings/flushes.ts';

/** What a `MountRelay` connects. */
export interface MountRelayParts {
  readonly store: VolumeStore;
  /** Returns the store of another volume of the tenure. */
  readonly storeOf: (volume: string) => VolumeStore;
  readonly requests: Socket;
  readonly replies: Socket;
  readonly site: Omit<FlusherSite, 'name'>;
  /** Called when the kernel sends no more calls. Earlier messages may still be on their way. */
  readonly onDisconnected: () => void;
  readonly ports: ScopePorts;
}

/**
 * How long a call waits for the flusher's start, which needs the root's lock. A rename of the
 * call's file can hold that lock until the call returns.
 */
const START_MS = 1000;

/** The questions that read nothing of a file. */
const UNTIMED: ReadonlySet<Question['kind']> = new Set([
  'room',
  'space',
  'stage',
  'limits',
  'release version',
]);

/** Passes a mount's requests to its store. It reads no further while the store's queue is full. */
export class MountRelay {
  readonly #parts: MountRelayParts;
  readonly #splitter = new FrameSplitter();
  readonly #flushName = `.quorlite-${randomUUID()}`;
  readonly #flushes: MappingFlushes;
  /** The frames that are being passed on. It is empty whenever the relay is idle. */
  #frames: Buffer[] = [];
  /** The last message for which the mount was asked. */
  #asked = 0;
  /** Resolves when the last held reply has returned, or never will. */
  #lastHeld: Promise<unknown> = Promise.resolve();

  constructor(parts: MountRelayParts) {
    const { store, site } = parts;
    const scope = new Scope(parts.ports);
    scope.onStop(() => store.close(scope.signal.reason));
    store.ended.addEventListener('abort', () => scope.stop(store.ended.reason));
    this.#parts = parts;
    this.#flushes = new MappingFlushes({
      store,
      scope,
      site: { ...site, name: this.#flushName },
      isBusy: () => this.#frames.length > 0 || store.hasShipments,
    });
    store.flushMappings = () => this.#flushes.flushAll();
  }

  /** Starts the store, and lets the mount begin. */
  async start(): Promise<void> {
    const { store, requests, replies } = this.#parts;
    const start = await store.start();
    const splitter = new FrameSplitter();
    store.activity.figures = { usage: start.usage, calls: {} };
    this.#answer({ ...start, flushName: this.#flushName } satisfies MountStart);
    replies.on('data', (chunk: Buffer) => {
      for (const frame of splitter.add(chunk)) {
        const report = decodeFrame(frame) as MountReport;
        if (report === 'disconnected') this.#parts.onDisconnected();
        else store.activity.figures = report;
      }
    });
    shareReads(requests, () => this.#splitter.copiedBytes);
    requests.on('data', (chunk: Buffer) => this.#onData(chunk));
  }

  /** Like `DurableCount.reach`, and also covers joined writes and stores into mappings. */
  reach(count: number): Promise<void> | null {
    const { store, replies } = this.#parts;
    if (count > store.durableCount.taken && count > this.#asked) {
      this.#asked = count;
      replies.write(SEND_JOINED);
    }
    // A message that is still on its way may make a file mappable.
    const mayBeMapped = this.#flushes.isNeeded || count > store.durableCount.taken;
    const reached = mayBeMapped ? this.#reachWithStores(count) : store.durableCount.reach(count);
    return reached && store.activity.timeAnswer(count, reached);
  }

  get store(): VolumeStore {
    return this.#parts.store;
  }

  async #reachWithStores(count: number): Promise<void> {
    const { durableCount } = this.#parts.store;
    const flushed = durableCount.whenTaken(count).then(() => this.#flushes.flush('answer'));
    await Promise.all([durableCount.reach(count), flushed]);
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
    const { requests } = this.#parts;
    // The loop also visits the frames that arrive while it waits.
    for (const frame of this.#frames) {
      const passing = this.#pass(decodeFrame(frame) as MountRequest);
      if (passing !== undefined) await passing;
    }
    this.#frames = [];
    if (requests.isPaused()) requests.resume();
  }

  #pass(request: MountRequest): Promise<unknown> | void {
    const { store } = this.#parts;
    switch (request.kind) {
      case 'hold':
        return this.#hold(request);
      case 'paused':
        return this.#holdPause(request);
      case 'path':
        return store.activity.onPath(request.path);
      case 'trace':
        return void this.#log(request);
      case 'after':
        return this.#awaitOther(request);
      case 'question':
        return this.#ask(request.question);
      case 'mappable':
        this.#flushes.onEvent(request);
        return store.durableCount.onTaken(null);
      case 'unmappable':
      case 'mapped':
        return this.#flushes.onEvent(request);
      case 'flushed':
        return this.#flushes.onRound(request);
      case 'refused pages':
        throw flushFailure(
          `writing ${store.activity.path} has failed with ${getSystemErrorName(request.error)}`,
        );
      default:
        this.#flushes.beforeMessage(request);
        store.activity.busiestFile.onMessage(request);
        return store.activity.timeMessage(store.handle(request));
    }
  }

  async #awaitOther({ volume, count }: Extract<MountRequest, { kind: 'after' }>): Promise<void> {
    const other = this.#parts.storeOf(volume);
    await other.durableCount.whenTaken(count);
    // The end of the other volume's flush may in turn wait for this volume.
    other.markMappings('ended');
    await other.durableCount.reach(count);
  }

  /** If the store fails, the call never returns, and the command is killed. */
  #hold(held: HeldReply): void {
    const { call, reason, reply } = held;
    const { store, replies } = this.#parts;
    this.#lastHeld = store.activity
      .timeCall(call, () => this.#mayReturn(held), reason)
      .then(
        () => replies.write(reply),
        (error: unknown) => store.close(error),
      );
  }

  #holdPause({ question, reply }: HeldPause): void {
    const { store, replies } = this.#parts;
    store.activity
      .timeCall('commit', () => store.handle({ kind: 'question', question }))
      .then(
        () => replies.write(reply),
        (error: unknown) => store.close(error),
      );
  }

  #mayReturn({ until, flush }: HeldReply): Promise<unknown> {
    const flushes = this.#flushes;
    const stored = until === null ? Promise.resolve() : this.#parts.store.holdReply(until);
    if (flush === 'none') return stored;
    if (flush === 'flush') return Promise.all([stored, flushes.flush('call')]);
    flushes.endUpdate();
    if (flush === 'bypass') return stored;
    return Promise.all([stored, within(this.#parts.ports.clock, START_MS, flushes.start())]);
  }

  async #ask(question: Question): Promise<void> {
    const { store } = this.#parts;
    const handle = (): Promise<unknown> => store.handle({ kind: 'question', question });
    if (UNTIMED.has(question.kind)) return this.#answer(await handle());
    this.#answer(await store.activity.timeCall(question.kind === 'list' ? 'list' : 'read', handle));
  }

  /** Logs a call when it returns. */
  async #log({ call, thread, error, ms, isHeld }: TracedCall): Promise<void> {
    const { store, ports } = this.#parts;
    const fields = { volume: store.name, call, path: store.activity.path, thread };
    const heldAt = performance.now();
    if (isHeld) await this.#lastHeld;
    if (store.ended.aborted) return;
    ports.logger.info?.('File call', {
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
