/**
 * Lets any node act on the verdict of the catalog's leader about the other nodes. The leader itself
 * may be unable to act: it can be a witness, or lack the connection to an orchestrator.
 *
 * - A node is absent by the rule that ends tenures (`Watch.claimsOf`), and only once it has none.
 * - A majority confirms the leader after each question, so a former leader gives no verdict.
 * - The leader calls the members only while some node keeps asking.
 * - Questions and answers carry the reprieves, so that the next leader knows them.
 */

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { extendedMs } from '../../base/pure/silence.ts';
import { abortable } from '../../base/system/abortable.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { HeldTenureParts } from './held-tenure.ts';
import { Peers } from './peers.ts';
import type { ReprieveList } from './reprieves.ts';

/** The leader's answer. */
export interface Roll {
  /** The members with data that are not known to be down, and all holders of volumes. */
  readonly present: readonly NodeId[];
  /** The node for work that one should do alone: the first that has recently volunteered. */
  readonly chosen: NodeId | null;
  /** A node of 0.7 sends none. */
  readonly reprieves?: ReprieveList;
}

/** A node of 0.7 sends only `volunteer`. */
interface RollQuestion {
  readonly volunteer: NodeId | null;
  readonly asker?: { readonly id: NodeId; readonly uptimeMs: number };
  readonly reprieves?: ReprieveList;
}

/** The pause between the leader's calls to one member. */
const CALL_MS = 500;

/** How long a question keeps the calls going, and its node a volunteer. */
const INTEREST_MS = 5000;

/** Asks for the roll, and answers while this node leads the catalog. */
export class RollCall {
  readonly #parts: HeldTenureParts;
  readonly #peers: Peers<RollQuestion>;
  readonly #called = new Set<NodeId>();
  readonly #volunteersUntil = new Map<NodeId, number>();
  readonly #startedAt: number;
  #callsUntil = -Infinity;

  constructor(parts: HeldTenureParts) {
    this.#parts = parts;
    this.#startedAt = parts.clock.now();
    this.#peers = new Peers(parts.node, TOPIC.rollCall, async (question) =>
      encodeText(JSON.stringify(await this.#answer(question))),
    );
  }

  /** Call it each second. @throws {QuorliteError} unless a leader with a majority answers */
  async ask({ volunteers }: { readonly volunteers: boolean }): Promise<Roll> {
    const { agent, catalog, clock, node, scope, watch } = this.#parts;
    const question = {
      volunteer: volunteers ? node.id : null,
      asker: { id: node.id, uptimeMs: Math.floor(clock.now() - this.#startedAt) },
      reprieves: watch.reprieves.list(),
    };
    const leader = catalog.leader()?.id;
    if (leader === undefined) throw noLeader();
    if (leader === node.id) return await this.#answer(question);
    // A question to a dead leader must not delay the first one to its successor.
    const asking = scope.child();
    const { signal } = asking;
    const replaced = agent.until(() => catalog.leader()?.id !== leader, signal);
    scope.spawn(replaced.then(() => asking.stop(noLeader())));
    try {
      const patience = { timeoutMs: watch.silenceMs };
      const answer = await abortable(() => this.#peers.ask(leader, question, patience), signal);
      const roll = JSON.parse(decodeText(answer)) as Roll;
      watch.reprieves.adopt(roll.reprieves ?? []);
      watch.reprieves.forgetSilences();
      return roll;
    } finally {
      asking.stop();
    }
  }

  async #answer({ volunteer, asker, reprieves = [] }: RollQuestion): Promise<Roll> {
    const { agent, clock, node, scope, watch } = this.#parts;
    watch.reprieves.adopt(reprieves);
    if (asker !== undefined) watch.reprieves.onHeard(asker.id, asker.uptimeMs);
    this.#callsUntil = clock.now() + extendedMs(INTEREST_MS, node);
    if (volunteer !== null) this.#volunteersUntil.set(volunteer, this.#callsUntil);
    await agent.catchUp(watch.silenceMs);
    if (!node.isLeader) throw noLeader();
    const { others } = this.#peers;
    for (const id of others) if (!this.#called.has(id)) scope.spawn(this.#call(id));
    const present = new Set(others.filter((id) => !watch.silent.has(id)));
    if (!node.isWitness) present.add(node.id);
    for (const { node: holder } of agent.catalog.volumeTenures.values())
      if (holder !== null) present.add(holder);
    for (const [id, until] of this.#volunteersUntil)
      if (until < clock.now() || !present.has(id)) this.#volunteersUntil.delete(id);
    const [chosen = null] = this.#volunteersUntil.keys();
    return { present: [...present], chosen, reprieves: watch.reprieves.list() };
  }

  async #call(id: NodeId): Promise<void> {
    const { clock, node, scope, watch } = this.#parts;
    const isWanted = (): boolean =>
      node.isLeader && clock.now() < this.#callsUntil && this.#peers.others.includes(id);
    this.#called.add(id);
    // The member may have returned since the last call.
    watch.silent.delete(id);
    while (!scope.isStopped && isWanted()) {
      await watch.claimsOf(id);
      await scope.sleep(CALL_MS);
    }
    this.#called.delete(id);
  }
}

function noLeader(): QuorliteError {
  return new QuorliteError('no-leader', 'the catalog has no leader');
}
