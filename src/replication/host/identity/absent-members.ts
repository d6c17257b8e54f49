/**
 * A silent member is expected to return with its disk. That ends when a node without its data
 * appears in its place, or after a long silence. Only reports depend on this.
 */

import type { Incarnation } from '../../../base/pure/ids.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../../base/pure/problems/problem.ts';
import {
  ABSENCE_TEXTS,
  type AbsentMember,
  LONG_SILENCE_MS,
} from '../../../base/pure/redundancy.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Hello } from '../../peer/transport.ts';
import type { Member } from '../../raft/config.ts';

type Peer = Pick<Member, 'id' | 'incarnation' | 'peerAddress'>;

/** What `AbsentMembers` needs of its node. */
export interface AbsentMembersParts {
  readonly scope: Scope;
  /** What an earlier process has stored. An empty node exits when refused, so it is seen once. */
  readonly stored: readonly AbsentMember[];
  /** The members other than this node. */
  readonly others: () => readonly Peer[];
  readonly connected: () => readonly Peer[];
  readonly store: (members: readonly AbsentMember[]) => void;
}

/** The members that this node no longer counts as copies. */
export class AbsentMembers {
  readonly #parts: AbsentMembersParts;
  #all: readonly AbsentMember[];
  #silentSince = new Map<Incarnation, number>();

  constructor(parts: AbsentMembersParts) {
    const { scope, stored } = parts;
    this.#parts = parts;
    this.#all = stored;
    scope.onStop(problemsOf(scope.logger).watch(() => this.#problems()));
  }

  /** Returns those members. Call it regularly: a silence counts from the first call in it. */
  look(): readonly AbsentMember[] {
    const now = this.#parts.scope.clock.now();
    const silent = this.#silent().map(({ incarnation }) => incarnation);
    this.#silentSince = new Map(silent.map((one) => [one, this.#silentSince.get(one) ?? now]));
    for (const [incarnation, since] of this.#silentSince)
      if (now - since >= LONG_SILENCE_MS && this.#absenceOf(incarnation) === null)
        this.#set(incarnation, 'long');
    return this.#all;
  }

  /** Call it for each handshake, also for one that is then refused. */
  onHello(peer: Peer & Pick<Hello, 'cluster'>): void {
    // A founder has no cluster in its first handshakes, and members can swap their addresses.
    if (this.#parts.others().some(({ incarnation }) => incarnation === peer.incarnation)) return;
    for (const { id, peerAddress, incarnation } of this.#silent()) {
      const matches = [id === peer.id, peerAddress === peer.peerAddress];
      // Ids such as n1 are common, so a node of another cluster must match in both.
      const isInPlace = peer.cluster === null ? matches.includes(true) : !matches.includes(false);
      if (isInPlace) this.#set(incarnation, 'empty');
    }
  }

  onConnected({ incarnation }: Peer): void {
    this.#silentSince.delete(incarnation);
    this.#set(incarnation, null);
  }

  #silent(): Peer[] {
    const connected = new Set(this.#parts.connected().map(({ incarnation }) => incarnation));
    return this.#parts.others().filter(({ incarnation }) => !connected.has(incarnation));
  }

  #absenceOf(incarnation: Incarnation): AbsentMember['absence'] | null {
    return this.#all.find((one) => one.incarnation === incarnation)?.absence ?? null;
  }

  /** Stores a change, and drops the nodes that are members no more. */
  #set(incarnation: Incarnation, absence: AbsentMember['absence'] | null): void {
    if (this.#absenceOf(incarnation) === absence) return;
    const kept = new Set(this.#parts.others().map((one) => one.incarnation));
    kept.delete(incarnation);
    const rest = this.#all.filter((one) => kept.has(one.incarnation));
    this.#all = absence === null ? rest : [...rest, { incarnation, absence }];
    this.#parts.store(this.#all);
  }

  *#problems(): Generator<ProblemReport> {
    if (this.#all.length === 0) return;
    for (const { id, incarnation } of this.#parts.others()) {
      const absence = this.#absenceOf(incarnation);
      if (absence === null) continue;
      const message = `Node ${id} ${ABSENCE_TEXTS[absence]}, and counts as no copy`;
      yield { kind: 'member-no-copy', subject: id, message };
    }
  }
}
