/** Claims the disk space of a copy on all nodes that store it; see `history/copy-claims.ts`. */

import { must } from '../../base/pure/assert.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { within } from '../../base/system/waiting.ts';
import type { CopyLack, CopyLimits, CopySize } from '../../database/history/copy-claims.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { freeBytesOf } from './free-bytes.ts';
import type { Parts } from './parts.ts';
import { Peers, refuseIfSick } from './peers.ts';

/** What kind of copy needs room. */
export interface CopyPurpose extends CopyLimits {
  /** What the operator can do besides freeing space, as a sentence. */
  readonly alternative?: string;
}

type Question = { readonly token: string } & (
  | {
      readonly kind: 'claim';
      readonly need: CopySize & CopyLimits;
      /** Whether the copy waits for this answer before it writes on. Release 0.8 leaves it out. */
      readonly isAwaited?: boolean;
    }
  | { readonly kind: 'release' | 'abandon' }
);

type Ask = (id: NodeId, question: Question) => Promise<CopyLack | null>;

const MIB = 1_048_576;

/** A copy up to this size counts as an ordinary write, and waits for no other node. */
const UNCLAIMED_BYTES_MAX = MIB;

const RENEW_MS = 250;

/** A node that takes longer counts as down. */
const ANSWER_MS = 3000;

/** How long a refusal waits for `countBlobs`. It must still arrive in time. */
const COUNT_MS = ANSWER_MS / 2;

/** Answers the claims of all nodes, and opens this node's. */
export class CopyRooms {
  /** Resolves when the history knows the size of the files that were deleted so far. */
  countBlobs: () => Promise<unknown> = () => Promise.resolve();
  readonly #parts: Parts;
  readonly #peers: Peers<Question>;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#peers = new Peers(parts.node, TOPIC.copyRoom, async (question) =>
      encodeText(JSON.stringify(await this.#answer(question))),
    );
  }

  open(purpose: CopyPurpose = {}): CopyRoom {
    // A node that is down cannot object. It takes the copy as it takes any write.
    const ask: Ask = (id, question) =>
      this.#ask(id, question).catch(nullIf((error) => error instanceof QuorliteError));
    const nodes = [this.#parts.node.id, ...this.#peers.others];
    return new CopyRoom(this.#parts, purpose, { ask, nodes });
  }

  async #ask(id: NodeId, question: Question): Promise<CopyLack | null> {
    if (id === this.#parts.node.id) return this.#answer(question);
    const answer = await this.#peers.ask(id, question, { timeoutMs: ANSWER_MS });
    return JSON.parse(decodeText(answer)) as CopyLack | null;
  }

  /** A new volume may take the space of history, where deleted files count only after a while. */
  async #answer(question: Question): Promise<CopyLack | null> {
    const lack = this.#answerNow(question);
    if (lack === null || question.kind !== 'claim') return lack;
    if (question.isAwaited !== true || question.need.volumeFloorBytes === undefined) return lack;
    await within(this.#parts.clock, COUNT_MS, this.countBlobs());
    return this.#answerNow(question);
  }

  #answerNow(question: Question): CopyLack | null {
    const { node } = this.#parts;
    const { history } = node;
    if (question.kind !== 'claim') {
      history.claims[question.kind](question.token);
      return null;
    }
    refuseIfSick(node);
    const space = history.space.forCopy(freeBytesOf(this.#parts), question.need);
    return history.claims.claim(question.token, question.need, space);
  }
}

/**
 * The room of one copy. Call `require` before writing, and `confirm` before the copy takes effect.
 * After a failure, delete the copy before disposing of its room.
 */
export class CopyRoom implements Disposable {
  readonly #parts: Parts;
  readonly #purpose: CopyPurpose;
  readonly #ask: Ask;
  readonly #scope: Scope;
  readonly #refusal = new AbortController();
  /** The nodes whose last answer was a refusal. */
  readonly #lacks = new Map<NodeId, CopyLack>();
  #nodes: readonly NodeId[];
  #voters: readonly NodeId[];
  #claim: Extract<Question, { kind: 'claim' }> | null = null;
  #phase: 'unbegun' | 'copying' | 'complete' = 'unbegun';

  constructor(parts: Parts, purpose: CopyPurpose, peers: { ask: Ask; nodes: readonly NodeId[] }) {
    this.#parts = parts;
    this.#purpose = purpose;
    this.#ask = peers.ask;
    this.#nodes = peers.nodes;
    this.#voters = parts.node.host.config.voters;
    this.#scope = parts.scope.child();
  }

  /** Aborted, with a `disk-full` error, once the copy does not fit. */
  get signal(): AbortSignal {
    return this.#refusal.signal;
  }

  /** How large the copy may be without a further claim. */
  get bytes(): number {
    return this.#claim?.need.bytes ?? UNCLAIMED_BYTES_MAX;
  }

  /** Only these nodes store the copy. Call it before `require`. */
  placeOn(nodes: readonly NodeId[]): void {
    this.#nodes = nodes;
    this.#voters = nodes;
  }

  /** Takes the size of the whole copy, which may grow. @throws {QuorliteError} `disk-full` */
  async require(size: CopySize): Promise<void> {
    const { volumeFloorBytes, past, isRestore } = this.#purpose;
    const isSmall = this.#claim === null && size.bytes + size.extraBytes <= this.bytes;
    const isCovered = this.#claim !== null && size.bytes <= this.bytes;
    this.signal.throwIfAborted();
    if (isSmall || isCovered) return;
    const token = this.#claim?.token ?? hexadecimal(this.#parts.random, 16);
    const need = { ...size, volumeFloorBytes, past, isRestore };
    this.#claim = { kind: 'claim', token, need, isAwaited: true };
    await this.#claimOnAll();
    this.#claim = { ...this.#claim, isAwaited: false };
    if (this.#phase === 'unbegun') for (const id of this.#nodes) this.#scope.spawn(this.#renew(id));
    this.#phase = 'copying';
  }

  /** @throws {QuorliteError} `disk-full` if the copy has lost its room */
  async confirm(): Promise<void> {
    if (this.#claim === null) return;
    await this.#claimOnAll();
    this.#phase = 'complete';
  }

  /** Call it if the copy fails after `confirm`. Its claim then lasts while it leaves the disks. */
  abandon(): void {
    if (this.#phase === 'complete') this.#phase = 'copying';
  }

  [Symbol.dispose](): void {
    this.#scope.stop();
    if (this.#claim === null || this.#parts.scope.isStopped) return;
    const { token } = this.#claim;
    const kind = this.#phase === 'copying' ? 'abandon' : 'release';
    for (const id of this.#nodes) this.#parts.scope.spawn(this.#ask(id, { kind, token }));
  }

  /** Goes on after a refusal, because the copy is still on the disks. */
  async #renew(id: NodeId): Promise<void> {
    for (;;) {
      await this.#scope.sleep(RENEW_MS);
      if (this.#scope.isStopped) return;
      await this.#claimOn(id);
    }
  }

  async #claimOnAll(): Promise<void> {
    await Promise.all(this.#nodes.map((id) => this.#claimOn(id)));
    this.signal.throwIfAborted();
  }

  async #claimOn(id: NodeId): Promise<void> {
    const lack = await this.#ask(
      id,
      must(this.#claim, () => 'The copy has claimed nothing'),
    );
    if (lack === null) this.#lacks.delete(id);
    else this.#lacks.set(id, lack);
    if (lack !== null && this.#isNeeded(id)) this.#refuse(id, lack);
  }

  /** The copy needs room on its maker and a majority. A witness stands in for no running node. */
  #isNeeded(id: NodeId): boolean {
    const { node } = this.#parts;
    if (id === node.id) return true;
    const able = node.members
      .filter(({ role }) => role !== 'witness')
      .filter((one) => this.#voters.includes(one.id) && !this.#lacks.has(one.id))
      .filter((one) => one.id === node.id || node.isConnected(one.incarnation));
    return this.#voters.includes(id) && able.length <= this.#voters.length / 2;
  }

  #refuse(id: NodeId, lack: CopyLack): void {
    const { alternative } = this.#purpose;
    const needed = Math.ceil(lack.neededBytes / MIB);
    const room = Math.floor(lack.roomBytes / MIB);
    const sentences = [
      `the copy needs ${needed} MiB on node ${id}, which has room for ${room} MiB`,
      `The node keeps ${Math.ceil(lack.floorBytes / MIB)} MiB free for its history and its writes`,
      `Free ${needed - room} MiB there, enlarge the disk, or keep less history of other data`,
      ...(alternative === undefined ? [] : [alternative]),
    ];
    this.#refusal.abort(new QuorliteError('disk-full', sentences.join('. ')));
  }
}
