import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { defaultCutOffMs, SILENT_TIMEOUTS } from '../../base/pure/silence.ts';
import { isExpected, isOperational, isTransient } from '../../base/system/failures.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { Catalog } from '../catalog/records.ts';
import { APPLICATION, type TenureId, type TenureSubject, vacate } from '../catalog/tenures.ts';
import { type Parts, STEP_MS } from './parts.ts';
import { Peers } from './peers.ts';
import { Reprieves } from './reprieves.ts';

/** What a node has claimed. Null if it has not answered, but may live. */
type HolderAnswer = readonly TenureSubject[] | 'gone' | null;

/** A node holds its answer for this long, so that a broken connection is noticed at once. */
const HOLD_MS = 250;

/** A timeout that is late by this part of its length shows that this node has paused. */
const LATE_SHARE = 1 / 9;

/** The pause between questions to a node whose connection is broken. */
const AGAIN_MS = 20;

/**
 * While this node leads the catalog, asks each node that has tenures again and again which it still
 * wants. The others are vacated, and any node can begin the next. One question covers all tenures
 * of a node, and only those that had begun before it was asked.
 */
export class Watch {
  /** What this process has claimed or is claiming, and has not given up. */
  readonly claimed: Set<TenureSubject> = new Set();
  /** The nodes that `claimsOf` has last found down or silent. */
  readonly silent: Set<NodeId> = new Set();
  /** The nodes that may be silent for longer. Only a roll call grants that. */
  readonly reprieves: Reprieves;
  readonly #parts: Parts;
  readonly #peers: Peers<null>;
  readonly #watched = new Set<NodeId>();
  /** Until then, this node may not have connected to all others. */
  readonly #connectedAt: number;

  constructor(parts: Parts) {
    const { node, clock } = parts;
    this.#parts = parts;
    this.reprieves = new Reprieves(parts);
    this.#connectedAt = clock.now() + SILENT_TIMEOUTS * node.electionTimeoutMs;
    this.#peers = new Peers(node, TOPIC.activeCopy, async () => encodeClaims(await this.#answer()));
  }

  /** How long a holder may be silent. */
  get silenceMs(): number {
    return HOLD_MS + SILENT_TIMEOUTS * this.#parts.node.electionTimeoutMs;
  }

  /** Resolves when the node has stopped. Never rejects. */
  async run(): Promise<void> {
    const { agent, scope } = this.#parts;
    const unwatched = (): NodeId[] =>
      [...this.#tenuresToWatch().keys()].filter((holder) => !this.#watched.has(holder));
    while (!scope.isStopped) {
      for (const holder of unwatched()) scope.spawn(this.#watch(holder));
      await agent.until(() => unwatched().length > 0, scope.signal);
    }
  }

  /** Returns what a node has claimed, or nothing if it is down or has been silent for too long. */
  async claimsOf(holder: NodeId): Promise<readonly TenureSubject[]> {
    const { node, clock } = this.#parts;
    if (holder === node.id) return await this.#answer();
    const askedAt = clock.now();
    const dueAt = askedAt + this.silenceMs;
    let claims = await this.#ask(holder);
    // An earlier failure is a broken connection, and a much later one is a pause of this node.
    // Neither shows that the holder was silent, so its time begins then.
    const wasSilent = clock.now() >= dueAt && clock.now() < dueAt + LATE_SHARE * this.silenceMs;
    const deadline = wasSilent ? dueAt : clock.now() + this.silenceMs;
    claims ??= await this.#askUntil(holder, deadline);
    if (claims === null || claims === 'gone') this.reprieves.onOverdue(holder, askedAt);
    if (claims === null && this.reprieves.has(holder))
      claims = await this.#askUntil(holder, clock.now() + defaultCutOffMs(node));
    if (claims !== null && claims !== 'gone') return claims;
    this.silent.add(holder);
    return [];
  }

  async #askUntil(holder: NodeId, deadline: number): Promise<HolderAnswer> {
    const { clock, scope } = this.#parts;
    let answer: HolderAnswer = null;
    while (answer === null && clock.now() < deadline && !scope.isStopped) {
      await scope.sleep(AGAIN_MS);
      answer = await this.#ask(holder);
    }
    return answer;
  }

  async #ask(holder: NodeId): Promise<HolderAnswer> {
    const { node, clock, scope } = this.#parts;
    const patience = { timeoutMs: this.silenceMs };
    try {
      const answer = await this.#peers.ask(holder, null, patience);
      this.silent.delete(holder);
      return decodeClaims(answer);
    } catch (error) {
      scope.expect(error, isOperational);
      // A process that starts or stops answers with an error, and holds nothing.
      const hasRefused = !isExpected(error, ['unavailable', 'unknown-outcome']);
      const isMember = node.members.some(({ id }) => id === holder);
      // The transport also takes a long silence for a death.
      const isDown = node.opened.transport.isDown?.(holder) === true;
      const isGone = hasRefused || !isMember || (isDown && !this.reprieves.has(holder));
      return isGone && clock.now() >= this.#connectedAt ? 'gone' : null;
    }
  }

  #tenuresToWatch(): ReadonlyMap<NodeId, readonly TenureId[]> {
    const { agent, node, scope } = this.#parts;
    return node.isLeader && !scope.isStopped ? tenuresByHolder(agent.catalog) : new Map();
  }

  async #watch(holder: NodeId): Promise<void> {
    this.#watched.add(holder);
    for (;;) {
      const tenures = this.#tenuresToWatch().get(holder);
      if (tenures === undefined) break;
      const claims = await this.claimsOf(holder);
      const lost = tenures.filter(({ subject }) => !claims.includes(subject));
      if (lost.length > 0 && this.#tenuresToWatch().has(holder)) await this.#vacate(lost);
    }
    this.#watched.delete(holder);
  }

  async #vacate(tenures: readonly TenureId[]): Promise<void> {
    const { agent, table, scope, logger } = this.#parts;
    try {
      await table.change(tenures.flatMap(vacate), STEP_MS);
      await agent.catchUp(STEP_MS);
    } catch (error) {
      scope.expect(error, isTransient);
      const text = 'Cannot give the application or a volume to another node';
      logger.info?.(text, { reason: messageOf(error) });
      await scope.sleep(HOLD_MS);
    }
  }

  async #answer(): Promise<readonly TenureSubject[]> {
    if (this.claimed.size > 0) await this.#parts.scope.sleep(HOLD_MS);
    return [...this.claimed];
  }
}

/** Encodes the answer to `TOPIC.activeCopy`. */
export function encodeClaims(claims: readonly TenureSubject[]): Uint8Array {
  const volumes = claims.filter((subject) => subject !== APPLICATION);
  return encodeText([claims.includes(APPLICATION) ? '\u0001' : '\0', ...volumes].join('/'));
}

/** The inverse of `encodeClaims`. */
export function decodeClaims(answer: Uint8Array): TenureSubject[] {
  const volumes = decodeText(answer).split('/').slice(1);
  return answer[0] === 1 ? [APPLICATION, ...volumes] : volumes;
}

/** Returns the tenures of each node that has any. */
export function tenuresByHolder({ active, volumeTenures }: Catalog): Map<NodeId, TenureId[]> {
  const tenures = new Map<NodeId, TenureId[]>();
  for (const [subject, { term: tenure, node }] of [
    [APPLICATION, active] as const,
    ...volumeTenures,
  ]) {
    if (node === null) continue;
    const own = tenures.get(node) ?? [];
    own.push({ subject, number: tenure });
    tenures.set(node, own);
  }
  return tenures;
}
