import { equalBytes } from '../../../base/pure/bytes.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import type { Effects } from '../effects.ts';
import type { Entry, Index, Term } from '../entry.ts';
import type { Message } from '../message.ts';
import type { Member } from './member.suite.ts';

/** Exceeds any index in a run. Used to combine a term and an index into one map key. */
const INDEX_MAX = 1_000_000;

/** Observes a group and throws if a Raft safety property (figure 3 of the paper) is violated. */
export class Oracle {
  readonly #leaders = new Map<Term, NodeId>();
  /**
   * Every entry seen so far, keyed by term and index. Raft's Log Matching property requires all
   * nodes to agree on an entry's `data` and on the term of the preceding entry (`before`).
   */
  readonly #entries = new Map<number, { readonly data: Uint8Array; readonly before: Term }>();
  /** The entries applied on any member, by index. */
  readonly #applied: Entry[] = [];
  readonly #floors = new Map<number, { readonly asked: NodeId; readonly index: Index }>();
  readonly #durable = new Map<NodeId, { term: Term; vote: NodeId | null }>();
  #committed: { index: Index; term: Term } = { index: 0, term: 0 };
  #steps = 0;
  /** Event counts, so that tests can check that a run exercised the protocol. */
  readonly counts = { elections: 0, commits: 0, reads: 0, losses: 0, installs: 0, configs: 0 };

  onEffects(member: Member, effects: Effects): void {
    const { leadership, write, apply } = effects;
    if (leadership?.role === 'leader') this.#onElected(member, leadership.term);
    if (write !== null) this.#onEntries(member, write.entries);
    if (write?.installed !== null && write?.installed !== undefined) this.counts.installs++;
    if (effects.config !== null) this.counts.configs++;
    if (apply !== null) this.#onApply(member, apply);
    this.#onCommit(member);
    for (const { context, index } of effects.reads) {
      const floor = this.#floors.get(context)?.index;
      check(floor !== undefined, () => `Read ${context} was answered twice`);
      check(
        index >= floor,
        () => `Read ${context} is stale: it got index ${index}, but ${floor} was committed`,
      );
      this.#floors.delete(context);
      this.counts.reads++;
    }
    for (const context of effects.failedReads) {
      check(this.#floors.delete(context), () => `Read ${context} was answered twice`);
    }
    for (const { reason } of effects.protocolErrors) throw new Error(`Protocol error: ${reason}`);
  }

  /** Records the start of a read, whose result must include every entry committed so far. */
  onRead(context: number, asked: NodeId): void {
    this.#floors.set(context, { asked, index: this.#committed.index });
  }

  /** Number of reads that have been neither confirmed nor failed. */
  get unanswered(): number {
    return this.#floors.size;
  }

  /** Checks that a leader with a lease would not serve a stale read. */
  onLease(member: Member): void {
    const { commit } = member.raft;
    const { index } = this.#committed;
    check(
      commit >= index,
      () => `${member.id} has a lease at commit index ${commit}, but entry ${index} is committed`,
    );
  }

  /** Checks that a message grants a vote or acknowledges entries only after they are durable. */
  onSend(message: Message, sender: Member): void {
    const { hardState, mark, entries } = sender.image;
    const promises = ['vote', 'vote-reply', 'append-reply'].includes(message.kind);
    check(
      !promises || hardState.term >= message.term,
      () => `${sender.id} sends a ${message.kind} of term ${message.term} before storing that term`,
    );
    if (hardState.term !== message.term) return;
    switch (message.kind) {
      case 'vote':
        check(
          hardState.vote === sender.id,
          () => `${sender.id} requests votes before its own vote is durable`,
        );
        return;
      case 'vote-reply':
        if (!message.granted) return;
        check(
          hardState.vote === message.to,
          () => `${sender.id} grants a vote that is not durable`,
        );
        return;
      case 'append-reply': {
        const last = mark.index + entries.length;
        if (message.hint !== null || message.index <= last) return;
        throw new Error(
          `${sender.id} acknowledged entry ${message.index} but stored only up to ${last}`,
        );
      }
      default:
    }
  }

  /** Records a crash, which discards the member's pending reads. */
  onCrash(member: Member): void {
    const before = this.#durable.get(member.id);
    const { term, vote } = member.image.hardState;
    if (before !== undefined) {
      check(term >= before.term, () => `The term of ${member.id} decreased`);
      check(
        term > before.term || before.vote === null || before.vote === vote,
        () => `${member.id} voted for ${before.vote} and ${vote} in term ${term}`,
      );
    }
    this.#durable.set(member.id, { term, vote });
    for (const [context, { asked }] of this.#floors) {
      if (asked === member.id) this.#floors.delete(context);
    }
  }

  onLoss(_member: Member): void {
    this.counts.losses++;
  }

  onStep(members: readonly Member[], now: number): void {
    if (++this.#steps % 32 !== 0) return;
    const leased = members.filter((member) => member.running && member.raft.leaseValid(now));
    check(leased.length <= 1, () => `${leased.length} nodes hold a lease`);
    for (const member of members) {
      if (!member.running) continue;
      for (const peer of member.raft.status().progress) {
        check(
          peer.match < peer.next,
          () => `${member.id} has a peer with match index ${peer.match} >= next index ${peer.next}`,
        );
      }
    }
  }

  #onElected(member: Member, term: Term): void {
    const durable = member.image.hardState.term;
    check(
      durable >= term,
      () => `${member.id} leads term ${term}, but its stored term is ${durable}`,
    );
    const other = this.#leaders.get(term) ?? member.id;
    check(other === member.id, () => `Election Safety: ${other}, ${member.id} lead term ${term}`);
    this.#leaders.set(term, member.id);
    this.counts.elections++;
    // Delayed votes can elect a leader for an outdated term. Such a leader is allowed to lack
    // entries that were committed in later terms.
    const { index, term: committedTerm } = this.#committed;
    if (committedTerm > term) return;
    const held = member.raft.term(index);
    check(
      held === committedTerm || index < member.raft.status().first,
      () => `Leader Completeness: ${member.id} leads term ${term} without entry ${index}`,
    );
  }

  #onEntries(member: Member, entries: readonly Entry[]): void {
    for (const { index, term, data } of entries) {
      const before = member.raft.term(index - 1) ?? 0;
      const key = term * INDEX_MAX + index;
      const known = this.#entries.get(key);
      if (known === undefined) this.#entries.set(key, { data, before });
      else {
        check(
          equalBytes(known.data, data) && known.before === before,
          () => `Log Matching: ${member.id} has a conflicting entry ${index} of term ${term}`,
        );
      }
    }
  }

  #onApply(
    member: Member,
    { after, through }: { readonly after: Index; readonly through: Index },
  ): void {
    for (const entry of member.raft.entries(after, through)) {
      const known = this.#applied[entry.index];
      if (known === undefined) this.#applied[entry.index] = entry;
      else {
        check(
          known.term === entry.term && equalBytes(known.data, entry.data),
          () => `State Machine Safety: ${member.id} applies a conflicting entry ${entry.index}`,
        );
      }
    }
    const { commit, durable } = member.raft.status();
    check(
      through <= commit && through <= durable,
      () => `${member.id} applies entries before they are committed and durable`,
    );
  }

  #onCommit(member: Member): void {
    const { commit } = member.raft;
    if (commit <= this.#committed.index) return;
    const term = member.raft.term(commit) ?? 0;
    this.#committed = { index: commit, term };
    this.counts.commits++;
  }
}

function check(condition: boolean, message: () => string): asserts condition {
  if (!condition) throw new Error(message());
}
