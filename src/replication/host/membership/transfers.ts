import { NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { waitUntil } from '../../../base/pure/polling.ts';
import type { Answer, Calls } from '../../peer/calls.ts';
import type { Transport } from '../../peer/transport.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { atLeader, type LeaderRequest, requestOf } from './at-leader.ts';
import { type Fields, parseFields } from './join.ts';

/** Polling interval while waiting for a leadership transfer. */
const CHECK_INTERVAL_MS = 5;

/**
 * How long a transfer waits for an election, for another transfer, or for its target to answer the
 * leader. It waits at most half of its timeout, so that the transfer itself has time.
 */
const PATIENCE_MS = 5000;

/** Error text for each reason why a leadership transfer can be refused. */
const REFUSALS = {
  'not-leader': 'this node is not the leader',
  transferring: 'another leadership transfer is in progress',
  'no-target': 'the requested node cannot become leader, or no suitable follower exists',
} as const;

/** Matches the errors of a request that has reached no leader, and so has had no effect. */
const NO_LEADER = /^(no|not)-leader:/;

/** The node services that transfers use. */
interface TransferPorts {
  readonly calls: Calls;
  readonly clock: Clock;
  readonly transport: Pick<Transport, 'connected'>;
}

interface TransferRequest extends LeaderRequest {
  readonly to: NodeId | null;
  /** Until then, the request waits for an obstacle that may pass. */
  readonly patientUntil: number;
}

/** Handles a group's leadership transfer requests. Any member accepts them. */
export class Transfers {
  readonly #replica: Replica;
  readonly #ports: TransferPorts;

  constructor(options: TransferPorts & { readonly replica: Replica }) {
    this.#replica = options.replica;
    this.#ports = options;
    options.calls.handle(options.replica.group, TOPIC.transfer, (_from, body, answer) => {
      this.#take(parseFields(body), answer);
    });
  }

  /**
   * Transfers leadership to node `to`, or to the most suitable follower if `to` is null. Calls
   * `done` with null on success, or with an error of the form `code: message`. A transfer to the
   * node that leads already succeeds.
   */
  transfer(to: NodeId | null, timeoutMs: number, done: (error: string | null) => void): void {
    this.#take({ to, timeoutMs }, done);
  }

  #take(fields: Fields, answer: Answer): void {
    if (this.#replica.isChain) {
      const text = 'Cannot transfer leadership of a database that uses chain replication';
      const hint = 'The first node of the chain is the leader, so reorder the chain instead';
      answer(`membership: ${text}. ${hint}`, NO_BYTES);
      return;
    }
    const { clock } = this.#ports;
    const request = requestOf({ topic: TOPIC.transfer, fields, answer }, clock);
    const to = typeof fields['to'] === 'string' ? fields['to'] : null;
    const patienceMs = Math.min(PATIENCE_MS, (request.deadline - clock.now()) / 2);
    this.#route({ ...request, to, patientUntil: clock.now() + patienceMs });
  }

  /** Gives the request to the leader. Only the node that the client has asked looks for one. */
  #route(request: TransferRequest): void {
    const { leader } = this.#replica.leadership;
    const isOwn = request.fields['forwarded'] !== true;
    const answer: Answer = (error) => {
      if (error === null) this.#succeed(request, leader);
      else if (isOwn && NO_LEADER.test(error) && this.#mayWait(request))
        this.#later(() => this.#route(request));
      else request.answer(error, NO_BYTES);
    };
    atLeader(this.#replica, { ...request, answer }, this.#ports, () => this.#start(request));
  }

  /** Runs on the node that was the leader when the request arrived. */
  #start(request: TransferRequest): void {
    const { to, answer, deadline } = request;
    const { clock } = this.#ports;
    const replica = this.#replica;
    const { id } = replica.raft.status();
    const started = replica.transferLeadership(to);
    if (started.ok) {
      const late = 'timeout: The leadership transfer did not finish in time';
      waitUntil(
        { clock, everyMs: CHECK_INTERVAL_MS, deadline },
        () => !replica.isLeader,
        (held) => (held ? this.#succeed(request, id) : answer(late, NO_BYTES)),
      );
    } else if (started.reason === 'no-target' && to === id) {
      answer(null, NO_BYTES);
    } else if (started.reason === 'not-leader' && to === null) {
      // A second transfer could bring the leadership back to this node.
      this.#succeed(request, id);
    } else if (started.reason === 'not-leader' && this.#mayWait(request)) {
      this.#later(() => this.#route(request));
    } else if (this.#mayWait(request) && this.#mayLeadSoon(to)) {
      this.#later(() => this.#start(request));
    } else {
      answer(`membership: Cannot hand leadership over: ${REFUSALS[started.reason]}`, NO_BYTES);
    }
  }

  /**
   * Answers when this node knows the successor of the leader `old`, who has stepped down. The old
   * leader's vote has then been sent, and the caller's next request goes to the right node.
   */
  #succeed({ to, deadline, answer }: TransferRequest, old: NodeId | null): void {
    const { clock } = this.#ports;
    const replica = this.#replica;
    const isKnown = (): boolean => {
      const { leader } = replica.leadership;
      return replica.isClosed || (leader !== null && (leader !== old || leader === to));
    };
    const until = clock.now() + Math.min(PATIENCE_MS, (deadline - clock.now()) / 2);
    const polling = { clock, everyMs: CHECK_INTERVAL_MS, deadline: until };
    waitUntil(polling, isKnown, () => answer(null, NO_BYTES));
  }

  #later(again: () => void): void {
    // tidy-allow scopes: the request needs its answer, also from a group that has closed
    this.#ports.clock.after(CHECK_INTERVAL_MS, again);
  }

  #mayWait({ patientUntil }: TransferRequest): boolean {
    return !this.#replica.isClosed && this.#ports.clock.now() < patientUntil;
  }

  /** A named voter may be starting. If any will do, one must be connected: this node may stop. */
  #mayLeadSoon(to: NodeId | null): boolean {
    const { members, voters } = this.#replica.raft.config;
    return members
      .filter(({ id, role }) => role !== 'witness' && voters.includes(id))
      .some(({ id }) => (to === null ? isConnected(this.#ports, id) : id === to));
  }
}

/**
 * Asks each of `replicas` that is a leader to transfer its leadership to another node. Calls `done`
 * when their successors are elected, or after `timeoutMs`.
 */
export function handOver(
  replicas: readonly Replica[],
  options: Omit<TransferPorts, 'calls'> & { readonly timeoutMs: number },
  done: () => void,
): void {
  const { clock, timeoutMs } = options;
  const rafts = replicas.filter(({ isChain }) => !isChain);
  for (const replica of rafts) replica.transferLeadership(null);
  const isAwaited = (replica: Replica): boolean =>
    !replica.isClosed && isConnected(options, successorOf(replica));
  const polling = { clock, everyMs: CHECK_INTERVAL_MS, deadline: clock.now() + timeoutMs };
  waitUntil(
    polling,
    () => !rafts.some(isAwaited),
    () => clock.defer(done),
  );
}

/**
 * Returns the node that is about to lead with this node's help, or null. A leader steps down before
 * its vote is on disk and sent. If it stopped then, and another voter had missed the request for
 * votes, the group would have no leader until an election timeout has passed.
 */
function successorOf({ raft }: Replica): NodeId | null {
  const { role, leader, vote, transferring } = raft.status();
  return role === 'follower' && leader === null ? vote : transferring;
}

function isConnected(
  { transport }: Pick<TransferPorts, 'transport'>,
  node: NodeId | null,
): boolean {
  return transport.connected().some(({ id }) => id === node);
}
