import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { isExternal } from '../../base/system/failures.ts';
import { SerialByKey } from '../../base/system/serial.ts';
import { within } from '../../base/system/waiting.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { STEP_MS } from '../control/parts.ts';
import { refuseIfSick } from '../control/peers.ts';
import { fetchKeptBlobs } from '../history/kept-blobs.ts';
import { PastFetch } from './fetch.ts';
import { historyNodesOf, recordIn } from './history-nodes.ts';
import { PastInventory, type PastParts } from './inventory.ts';
import type { FetchOutcome, FetchQuestion, PastLink } from './messages.ts';

/** A question that takes longer gets the answer that the node is still working. */
const ANSWER_MS = 2000;

/** An outcome for which nobody has asked again is forgotten after this time. */
const TICKET_MS = 60_000;

const NO_KEEPER: FetchOutcome = { kind: 'failed', reason: 'the database is moving' };

const OVERTAKEN: FetchOutcome = {
  kind: 'failed',
  reason: 'the history got a new gap during the fetch. The disk may be full',
};

/** Runs the fetches of this node, one at a time for each group. */
export class PastReceiver {
  /** A replaceable callback for each group of which another node may now delete its part. */
  onAccepted: (group: GroupId) => void = () => {};
  readonly #parts: PastParts & { readonly link: PastLink };
  readonly #lines = new SerialByKey<GroupId>();
  /** The groups that have got a new gap since their running fetch began. */
  readonly #overtaken = new Set<GroupId>();
  readonly #tickets = new Map<string, { outcome: Promise<FetchOutcome>; askedAt: number }>();

  constructor(parts: PastParts & { readonly link: PastLink }) {
    this.#parts = parts;
  }

  /** Call it when a group has installed a snapshot, or has given up its history. */
  onGap(group: GroupId): void {
    if (this.#lines.has(group)) this.#overtaken.add(group);
  }

  /** Fetches what this node lacks; see `FetchQuestion`. Never rejects. */
  async fetch(group: GroupId, giver: NodeId | null): Promise<FetchOutcome> {
    try {
      return await this.#lines.run(group, async () => {
        const first = await this.#attempt(group, giver);
        // Only one repeat is immediate: on a full disk, each attempt makes a gap itself.
        return first === OVERTAKEN ? this.#attempt(group, giver) : first;
      });
    } catch (error) {
      this.#parts.scope.expect(error, isExternal);
      return failureOf(error);
    }
  }

  /** Whether a fetch of the group runs or waits. */
  isBusy(group: GroupId): boolean {
    return this.#lines.has(group);
  }

  /** Runs a download of the caller's own, while no fetch of the group does. */
  exclusively(
    group: GroupId,
    work: (parts: PastParts & { readonly link: PastLink }) => Promise<void>,
  ): Promise<void> {
    return this.#lines.run(group, () => work(this.#parts));
  }

  /** Returns the outcome of a fetch that began after the first question with that ticket. */
  async answer({ group, giver, ticket }: FetchQuestion): Promise<FetchOutcome | null> {
    const { agent, clock } = this.#parts;
    for (const [old, { askedAt }] of this.#tickets)
      if (clock.now() > askedAt + TICKET_MS) this.#tickets.delete(old);
    const outcome =
      this.#tickets.get(ticket)?.outcome ??
      agent.catchUp(STEP_MS).then(() => this.fetch(group, giver), failureOf);
    this.#tickets.set(ticket, { outcome, askedAt: clock.now() });
    const found = await within(clock, ANSWER_MS, outcome);
    if (found === undefined) return null;
    this.#tickets.delete(ticket);
    if (this.#keptRecord(group) === null) return NO_KEEPER;
    this.onAccepted(group);
    return found;
  }

  async #attempt(group: GroupId, giver: NodeId | null): Promise<FetchOutcome> {
    const record = this.#keptRecord(group);
    if (record === null) return NO_KEEPER;
    // The giver should not wait for a sick disk, or rely on it.
    refuseIfSick(this.#parts.node);
    this.#overtaken.delete(group);
    const own = await PastInventory.take(this.#parts, record);
    const fetch = giver === null && own.isWhole ? null : new PastFetch(this.#parts, own);
    const outcome = (await fetch?.run(giver)) ?? { kind: 'complete' };
    await fetchKeptBlobs(this.#parts, record);
    if (this.#overtaken.has(group)) return OVERTAKEN;
    if (this.#keptRecord(group)?.endedMs !== record.endedMs) return NO_KEEPER;
    if (fetch?.hasOldestChanges !== false) this.#parts.node.formerChanges.setMayLack(group, false);
    return outcome;
  }

  /** Returns the record of a group whose past this node should keep, or null. */
  #keptRecord(group: GroupId): DatabaseRecord | null {
    const { agent, node, signal } = this.#parts;
    const record = recordIn(agent.catalog, group);
    if (record === null || node.isVacating(group) || signal.aborted) return null;
    const { members } = historyNodesOf(agent.catalog, record, node.members);
    return members.some(({ incarnation }) => incarnation === node.incarnation) ? record : null;
  }
}

/** Returns the outcome of an attempt that has thrown. */
export function failureOf(error: unknown): FetchOutcome {
  return { kind: 'failed', reason: messageOf(error) };
}
