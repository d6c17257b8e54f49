import type { Clock } from '../../../base/pure/clock.ts';
import type { ClusterId, NodeId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Hello } from '../../peer/transport.ts';
import type { Member } from '../../raft/config.ts';
import type { JoinPlan } from './join-plan.ts';
import { decodeJoinAnswer, encodeJoin } from './join.ts';
import { memberOf } from './member.ts';

/** Interval between attempts to join or bootstrap a cluster. */
const CHECK_INTERVAL_MS = 100;

/** Timeout of one join request, including the time to commit the membership change. */
const JOIN_TIMEOUT_MS = 5000;

/** Interval between log warnings that the node is still waiting for a cluster. */
const REMIND_MS = 10_000;

/** The node operations needed to join or bootstrap a cluster. */
export interface JoinerPort {
  /** Returns the currently connected peers. */
  connected(): readonly Hello[];
  askToJoin(
    to: NodeId,
    body: Uint8Array,
    timeoutMs: number,
    done: (answer: { readonly body: Uint8Array } | { readonly error: string }) => void,
  ): void;
  /** Creates a new cluster with these members. */
  bootstrap(members: readonly Member[]): void;
  /** Called when `cluster` has accepted this node as a member. */
  adopt(cluster: ClusterId, members: readonly Member[]): void;
  /** Called when joining has failed permanently. */
  refused(reason: string): void;
}

/** The joining node's identity, settings and dependencies. */
export interface JoinerOptions {
  readonly self: Member;
  /** Credentials for the join request, as `user:password`; null for none. */
  readonly joinAs: string | null;
  /** How long to keep trying to join; null for no limit. */
  readonly timeoutMs: number | null;
  readonly plan: JoinPlan;
  readonly clock: Clock;
  readonly scope: Scope;
  readonly logger: Logger;
  readonly port: JoinerPort;
}

/**
 * Brings a node with an empty data directory into a cluster.
 *
 * The initial members of a new cluster are called founders, and must all be configured with the
 * same list of founders. Once they are all connected, the founder with the lowest id creates the
 * cluster, with all founders as voters. Every other node sends join requests to its peers until it
 * is accepted.
 */
export class Joiner {
  readonly #options: JoinerOptions;
  readonly #endsAt: number;
  #plan: JoinPlan;
  readonly #scope: Scope;
  #asking = false;
  #turn = 0;
  #remindAt: number;
  #askAt = 0;
  #lastError = '';
  /** The last logged reason why the leader does not add this node yet. */
  #obstacle = '';

  constructor(options: JoinerOptions) {
    const now = options.clock.now();
    this.#options = options;
    this.#scope = options.scope.child();
    this.#plan = options.plan;
    this.#endsAt = now + (options.timeoutMs ?? Number.POSITIVE_INFINITY);
    this.#remindAt = now + REMIND_MS;
  }

  start(): void {
    this.#look();
  }

  /** Replaces the join settings. */
  setJoinPlan(plan: JoinPlan): void {
    this.#plan = plan;
  }

  stop(): void {
    this.#scope.stop();
  }

  #look(): void {
    const { clock, port } = this.#options;
    const members = this.#gathered();
    if (members !== null) {
      this.stop();
      port.bootstrap(members);
      return;
    }
    if (clock.now() >= this.#endsAt) {
      this.stop();
      const reason = this.#lastError === '' ? 'no node answers' : this.#lastError;
      port.refused(`not-ready: Timed out while looking for a cluster to join: ${reason}`);
      return;
    }
    this.#ask();
    this.#remind();
    this.#scope.after(CHECK_INTERVAL_MS, () => this.#look());
  }

  /** Returns the initial members if this node should create the cluster now, otherwise null. */
  #gathered(): readonly Member[] | null {
    const { self, port } = this.#options;
    const { founders, isAlone } = this.#plan;
    if (isAlone) return [self];
    if (founders === '') return null;
    const expect = founders.split(',').length;
    const peers = port.connected();
    if (peers.some(({ cluster }) => cluster !== null)) return null;
    const others = peers.filter((peer) => peer.founders === founders).map(memberOf);
    const members = [self, ...others].sort((a, b) => (a.id < b.id ? -1 : 1));
    // Wait until there is exactly one node per expected address. If a node was just replaced, its
    // old connection may still be open, and its address then appears twice.
    const addresses = new Set(members.map(({ peerAddress }) => peerAddress));
    if (members.length !== expect || addresses.size !== expect) return null;
    return members[0]?.id === self.id ? members : null;
  }

  #ask(): void {
    const { self, joinAs, clock, logger, port } = this.#options;
    if (this.#asking || clock.now() < this.#askAt) return;
    const peers = port.connected();
    const peer = peers[this.#turn++ % Math.max(1, peers.length)];
    if (peer === undefined) return;
    this.#asking = true;
    port.askToJoin(peer.id, encodeJoin(self, joinAs), JOIN_TIMEOUT_MS, (answer) => {
      if (this.#scope.isStopped) return;
      this.#asking = false;
      if ('body' in answer) {
        this.#onAnswer(answer.body);
        return;
      }
      this.#lastError = answer.error;
      if (answer.error.startsWith('membership:') && answer.error !== this.#obstacle) {
        this.#obstacle = answer.error;
        logger.warn?.('The cluster does not let this node join yet', { reason: answer.error });
      }
      // If the credentials were rejected, retry less often. The join cannot succeed until an
      // operator adds the user or grants the permission.
      if (answer.error.startsWith('unauthorized:')) this.#askAt = clock.now() + REMIND_MS;
      if (/^(wrong-incarnation|wrong-cluster|wrong-version|not-member):/.test(answer.error)) {
        this.stop();
        port.refused(answer.error);
      }
    });
  }

  #onAnswer(body: Uint8Array): void {
    const answer = decodeJoinAnswer(body);
    if (answer === null) {
      this.#lastError = 'the answer is malformed, or of a newer release';
      return;
    }
    this.stop();
    this.#options.port.adopt(answer.cluster, answer.members);
  }

  #remind(): void {
    const { clock, logger, port } = this.#options;
    const { join, founders } = this.#plan;
    if (clock.now() < this.#remindAt) return;
    this.#remindAt = clock.now() + REMIND_MS;
    const peers = port.connected();
    const others = peers.filter((peer) => peer.founders !== '' && peer.founders !== founders);
    const differing = peers
      .filter((peer) => peer.cluster === null && peer.founders !== founders)
      .filter((peer) => founders.split(',').includes(peer.peerAddress))
      .map(({ id }) => id);
    const remedy = `Give ${differing.join(', ')} the same --join and --bootstrap-expect`;
    logger.warn?.('Still waiting to become part of a cluster', {
      addresses: join,
      reached: peers.map(({ id }) => id),
      founders,
      ...(others.length === 0 ? {} : { otherFounders: others.map((one) => one.founders) }),
      lastAnswer: this.#lastError,
      ...(differing.length > 0 && { remedy }),
    });
  }
}
