/** Before a node leaves, the others read all that they have, and repair it while it is there. */

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational, nullIf } from '../../base/system/failures.ts';
import { within } from '../../base/system/waiting.ts';
import type { Member } from '../../replication/raft/config.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { Peers, refuseIfSick } from '../control/peers.ts';
import type { Scrubber } from './scrubber.ts';

/** A question that takes longer gets the answer that the node is still reading. */
const ANSWER_MS = 1000;

/** A pass counts for a departure until nobody has asked about it for this long. */
const TICKET_MS = 300_000;

/** The pause before the next question. It also lets the refusal arrive before the deadline. */
const PAUSE_MS = 250;

/** In place of an incarnation, this asks whether the node removes itself because it stops. */
const IS_STOPPING = 'stopping';

type CheckAnswer =
  | { readonly kind: 'checked'; readonly hasDamage: boolean }
  | { readonly kind: 'unfinished'; readonly reason: string; readonly isRepairing: boolean };

interface Ticket {
  /** Null if the next question must try again what was left out. */
  problem: Promise<string | null> | null;
  /** `ScrubReport.readBytes` when the pass began. */
  readonly startBytes: number;
  askedAt: number;
}

/** Both ends of that question. */
export class DepartureCheck {
  readonly #parts: Parts;
  readonly #scrubber: Scrubber;
  readonly #peers: Peers<string>;
  /** By the incarnation of the node that leaves. */
  readonly #tickets = new Map<string, Ticket>();

  constructor(parts: Parts, scrubber: Scrubber) {
    this.#parts = parts;
    this.#scrubber = scrubber;
    this.#peers = new Peers(parts.node, TOPIC.departureCheck, async (question) => {
      const answer = question === IS_STOPPING ? parts.node.isLeaving : await this.#answer(question);
      return encodeText(JSON.stringify(answer));
    });
  }

  /** @throws {QuorliteError} `timeout` at the deadline. The passes go on, for the next call. */
  async run(id: NodeId, deadline: number): Promise<void> {
    const { node } = this.#parts;
    const { members } = node;
    const leaving = members.find((one) => one.id === id);
    const others = members.filter((one) => one !== leaving && one.role !== 'witness');
    // Read replicas come and go, and nobody counts on their copies while two voters have one.
    const voters = others.filter(({ role }) => role === 'voter');
    if (leaving === undefined || leaving.role === 'witness') return;
    if (leaving.role === 'replica' && voters.length >= 2) return;
    // A stopped node repairs nothing. But its disk may still exist, and a single copy may need it.
    const isRunning = id === node.id || node.isConnected(leaving.incarnation);
    if (!isRunning && voters.length >= 2) return;
    const halfway = (this.#parts.clock.now() + deadline) / 2;
    if ((await this.#checkAll(others, leaving, halfway).catch(nullIf('timeout'))) !== null) return;
    // Two copies can repair each other later. A node that stops anyway would stay a dead voter.
    const mayGoUnchecked = voters.length >= 2 || (await this.#isStopping(id));
    if (mayGoUnchecked && !(await this.#areAllRepairing(voters, leaving))) return;
    await this.#checkAll(others, leaving, deadline);
  }

  /** Whether each of these members has already found something that it has yet to repair. */
  async #areAllRepairing(members: readonly Member[], leaving: Member): Promise<boolean> {
    const asking = members.map((one) =>
      within(this.#parts.clock, 2 * ANSWER_MS, this.#ask(one, leaving)),
    );
    const answers = await Promise.all(asking);
    return answers.every((answer) => answer?.kind === 'unfinished' && answer.isRepairing);
  }

  async #isStopping(id: NodeId): Promise<boolean> {
    const { node, scope } = this.#parts;
    if (id === node.id) return node.isLeaving;
    const asking = this.#peers.ask(id, IS_STOPPING, { timeoutMs: ANSWER_MS });
    return (await asking.then(decodeText, scope.tolerate(isOperational))) === 'true';
  }

  async #checkAll(others: readonly Member[], leaving: Member, deadline: number): Promise<void> {
    const damaged = await Promise.all(others.map((one) => this.#check(one, leaving, deadline)));
    // The leaving node is needed only if it lacks that damage.
    if (damaged.includes(true)) await this.#check(leaving, leaving, deadline);
  }

  /** Returns whether a member has damage that it could not repair. */
  async #check(member: Member, leaving: Member, deadline: number): Promise<boolean> {
    const { clock, scope } = this.#parts;
    let reason = 'it has just begun';
    do {
      const leftMs = Math.max(PAUSE_MS, deadline - clock.now() - PAUSE_MS);
      const answer = await within(clock, Math.min(leftMs, 2 * STEP_MS), this.#ask(member, leaving));
      if (answer?.kind === 'checked') return answer.hasDamage;
      reason = answer?.reason ?? reason;
      if (answer !== undefined) await scope.sleep(PAUSE_MS);
      scope.signal.throwIfAborted();
    } while (clock.now() + 2 * PAUSE_MS < deadline);
    const text = `Cannot remove ${leaving.id} yet: ${member.id} is checking its files (${reason})`;
    throw new QuorliteError('timeout', `${text}. Try again, or skip the check with --accept-loss`);
  }

  /** A member that is down or sick is left to the rules of removals. */
  async #ask({ id }: Member, { incarnation }: Member): Promise<CheckAnswer> {
    try {
      if (id === this.#parts.node.id) return await this.#answer(incarnation);
      const body = await this.#peers.ask(id, incarnation, { timeoutMs: STEP_MS });
      return JSON.parse(decodeText(body)) as CheckAnswer;
    } catch (error) {
      this.#parts.scope.expect(error, isOperational);
      if (hasCode(error, 'unknown-outcome'))
        return { kind: 'unfinished', reason: 'no answer', isRepairing: false };
      return { kind: 'checked', hasDamage: false };
    }
  }

  async #answer(leaving: string): Promise<CheckAnswer> {
    const { node, clock } = this.#parts;
    const scrubber = this.#scrubber;
    refuseIfSick(node);
    for (const [old, { askedAt }] of this.#tickets)
      if (clock.now() > askedAt + TICKET_MS) this.#tickets.delete(old);
    const ticket: Ticket = this.#tickets.get(leaving) ?? {
      startBytes: scrubber.report.readBytes,
      problem: scrubber.checkNow(),
      askedAt: 0,
    };
    this.#tickets.set(leaving, ticket);
    ticket.askedAt = clock.now();
    ticket.problem ??= scrubber.checkRest();
    const problem = await within(clock, ANSWER_MS, ticket.problem);
    const { readBytes, counts, suspected } = scrubber.report;
    if (problem === null) return { kind: 'checked', hasDamage: counts.lost + counts.damaged > 0 };
    if (problem !== undefined) ticket.problem = null;
    const mebibytes = Math.floor((readBytes - ticket.startBytes) / 1_048_576);
    const reason = problem ?? `${mebibytes} MiB so far`;
    return { kind: 'unfinished', reason, isRepairing: suspected > 0 };
  }
}
