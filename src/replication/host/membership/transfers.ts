import { NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { waitUntil } from '../../../base/pure/polling.ts';
import type { Answer, Calls } from '../../peer/calls.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { atLeader, requestOf } from './at-leader.ts';
import { type Fields, parseFields } from './join.ts';

/** Polling interval while waiting for a leadership transfer. */
const CHECK_INTERVAL_MS = 5;

/** Error text for each reason why a leadership transfer can be refused. */
const REFUSALS = {
  'not-leader': 'this node is not the leader',
  transferring: 'another leadership transfer is in progress',
  'no-target': 'the requested node cannot become leader, or no suitable follower exists',
} as const;

/** Handles a group's leadership transfer requests. Any member accepts them. */
export class Transfers {
  readonly #replica: Replica;
  readonly #ports: { readonly calls: Calls; readonly clock: Clock };

  constructor(options: {
    readonly replica: Replica;
    readonly calls: Calls;
    readonly clock: Clock;
  }) {
    this.#replica = options.replica;
    this.#ports = options;
    options.calls.handle(options.replica.group, TOPIC.transfer, (_from, body, answer) => {
      this.#take(parseFields(body), answer);
    });
  }

  /**
   * Transfers leadership to node `to`, or to the most suitable follower if `to` is null. Calls
   * `done` with null on success, or with an error of the form `code: message`.
   */
  transfer(to: NodeId | null, timeoutMs: number, done: (error: string | null) => void): void {
    this.#take({ to, timeoutMs }, done);
  }

  #take(fields: Fields, answer: Answer): void {
    const { clock } = this.#ports;
    const request = requestOf({ topic: TOPIC.transfer, fields, answer }, clock);
    const { to } = fields;
    const replica = this.#replica;
    if (replica.isChain) {
      const text = 'Cannot transfer leadership of a database that uses chain replication';
      const hint = 'The first node of the chain is the leader, so reorder the chain instead';
      answer(`membership: ${text}. ${hint}`, NO_BYTES);
      return;
    }
    atLeader(replica, request, this.#ports, () => {
      const started = replica.transferLeadership(typeof to === 'string' ? to : null);
      if (!started.ok) {
        answer(`membership: Cannot hand leadership over: ${REFUSALS[started.reason]}`, NO_BYTES);
        return;
      }
      const polling = { clock, everyMs: CHECK_INTERVAL_MS, deadline: request.deadline };
      const late = 'timeout: The leadership transfer did not finish in time';
      waitUntil(
        polling,
        () => !replica.isLeader,
        (held) => answer(held ? null : late, NO_BYTES),
      );
    });
  }
}

/**
 * Asks each of `replicas` that is a leader to transfer its leadership to another node. Calls `done`
 * when they have all stepped down, or after `timeoutMs`.
 */
export function handOver(
  replicas: readonly Replica[],
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
  done: () => void,
): void {
  const led = replicas.filter((replica) => replica.transferLeadership(null).ok);
  const polling = { clock, everyMs: CHECK_INTERVAL_MS, deadline: clock.now() + timeoutMs };
  waitUntil(
    polling,
    () => led.every(({ isLeader }) => !isLeader),
    () => clock.defer(done),
  );
}
