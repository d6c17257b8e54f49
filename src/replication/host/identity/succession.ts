/**
 * Stops the members of a cluster that `quorlite recover` has replaced. The new cluster names its
 * predecessors in each handshake, and never yields to them.
 *
 * A copy that was recovered as an exercise makes the same claim, and must stop nobody. So a member
 * needs evidence that the recovered directory has left its cluster; see `verdictOn`.
 */

import type { Address, ClusterId, Incarnation } from '../../../base/pure/ids.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { StartNotes } from '../../journal/directory.ts';
import { type Predecessor, PREDECESSORS_MAX, type Successor } from '../../journal/lineage.ts';
import type { Hello } from '../../peer/transport.ts';
import type { Member } from '../../raft/config.ts';
import type { IdentityParts } from './identity-parts.ts';
import { claimIn, replacedError, replacedRefusal, type SuccessionClaim } from './refusals.ts';

/** Machines that boot together connect within this time. */
const ORIGINAL_MS = 10_000;

/** What a member knows about a claim that its cluster was replaced. */
export interface SuccessionEvidence {
  /** `member`: this node has dialled a member's address. `unknown`: an unauthenticated caller. */
  readonly source: 'member' | 'trusted' | 'unknown';
  /**
   * The member whose directory was recovered. It is `seen` if it has run in this cluster since the
   * recovery, and `awaited` while it may still be booting.
   */
  readonly original: 'running' | 'seen' | 'awaited' | 'absent' | 'no member';
}

/** Returns what a member does about a claim. */
export function verdictOn({ source, original }: SuccessionEvidence): 'stop' | 'report' {
  if (original === 'running') return 'report';
  if (source === 'member') return 'stop';
  return source === 'trusted' && original === 'absent' ? 'stop' : 'report';
}

/** What `Succession` needs of its node. */
export interface SuccessionParts extends IdentityParts {
  readonly members: () => readonly Member[];
  readonly note: (notes: Partial<StartNotes>) => void;
}

/** One node's part on either side of a succession. */
export class Succession {
  readonly #parts: SuccessionParts;
  readonly #startedMs: number;
  /** The calendar time at which each member was last connected. */
  readonly #leftAtMs = new Map<Incarnation, number>();

  constructor(parts: SuccessionParts) {
    this.#parts = parts;
    this.#startedMs = parts.ports.clock.now();
  }

  /** The clusters that the cluster of this node has replaced, oldest first. */
  get predecessors(): readonly Predecessor[] {
    return this.#parts.ports.directory?.notes().predecessors ?? [];
  }

  /** The cluster that has replaced the cluster of this node, or null. */
  get successor(): Successor | null {
    return this.#parts.ports.directory?.notes().successor ?? null;
  }

  /** Takes the predecessors from a connected member, so that they outlast the recovered node. */
  inherit(): void {
    const { ports, host, note, onHelloChanged } = this.#parts;
    for (const { cluster, predecessors = [] } of ports.transport.connected()) {
      if (cluster !== host.cluster || predecessors.length <= this.predecessors.length) continue;
      note({ predecessors });
      onHelloChanged();
    }
  }

  onDisconnected({ incarnation }: Member): void {
    this.#leftAtMs.set(incarnation, this.#parts.ports.clock.calendar());
  }

  /** Returns the refusal of a peer whose cluster precedes or follows this one, or else null. */
  refusalOf(peer: Hello): string | null {
    const { host, options, scope } = this.#parts;
    if (host.cluster === null || peer.cluster === null) return null;
    const replaced = this.predecessors.find(({ cluster }) => cluster === peer.cluster);
    if (replaced !== undefined) {
      this.#reportOldNode(peer.peerAddress);
      const isInPlace = replaced.address === host.self.peerAddress;
      return replacedRefusal({ ...replaced, cluster: host.cluster }, isInPlace);
    }
    const own = peer.predecessors?.find(({ cluster }) => cluster === host.cluster);
    if (own === undefined) return null;
    const claim = { ...own, cluster: peer.cluster };
    const source = options.authenticatesPeers === true ? 'trusted' : 'unknown';
    // The transport is in the middle of a handshake.
    scope.after(0, () => this.#onClaim(claim, source, peer.peerAddress));
    return `wrong-cluster: node ${host.self.id} belongs to cluster ${host.cluster}`;
  }

  /** Handles a refusal by a cluster that precedes or follows this one. Returns false for others. */
  onRefused(address: Address, reason: string): boolean {
    if (this.predecessors.some(({ cluster }) => reason.includes(cluster))) {
      this.#reportOldNode(address);
      return true;
    }
    const claim = claimIn(reason);
    if (claim === null) return false;
    const isOfMember = this.#parts.members().some(({ peerAddress }) => peerAddress === address);
    this.#onClaim(claim, isOfMember ? 'member' : 'trusted', address);
    return true;
  }

  /** Stops this node, now and at each later start. `cluster` has replaced its own at `atMs`. */
  yieldTo(cluster: ClusterId, atMs: number): void {
    const { options, ports, host, note } = this.#parts;
    const successor = { cluster, atMs, lastWriteMs: options.storedData?.lastWriteMs() ?? 0 };
    note({ successor });
    ports.transport.connect([]);
    host.fail(replacedError(host.self, successor));
  }

  #onClaim(claim: SuccessionClaim, source: SuccessionEvidence['source'], address: Address): void {
    const original = this.#originalOf(claim);
    if (verdictOn({ source, original }) === 'stop') {
      this.yieldTo(claim.cluster, claim.atMs);
      return;
    }
    const isCopy = original === 'running' || original === 'seen';
    // The original may be away at the next start.
    if (isCopy && source !== 'unknown' && !this.#copies.includes(claim.cluster))
      this.#parts.note({
        recoveredCopies: [...this.#copies, claim.cluster].slice(-PREDECESSORS_MAX),
      });
    problemsOf(this.#parts.ports.logger).raise({
      kind: 'recovered-elsewhere',
      subject: address,
      message: `The cluster at ${address} says that it was recovered from this one`,
      remedy:
        'If it replaces this one, stop these nodes, keep their data, and recover none of them. ' +
        'If it is a copy, run quorlite recover --separate there',
      fields: { address },
    });
  }

  #originalOf({ cluster, survivor, atMs }: SuccessionClaim): SuccessionEvidence['original'] {
    const { host, ports, members } = this.#parts;
    const isOriginal = ({ incarnation }: Member): boolean => incarnation === survivor;
    if ([host.self, ...ports.transport.connected()].some(isOriginal)) return 'running';
    if (this.#copies.includes(cluster) || (this.#leftAtMs.get(survivor) ?? 0) > atMs) return 'seen';
    if (!members().some(isOriginal)) return 'no member';
    return ports.clock.now() - this.#startedMs < ORIGINAL_MS ? 'awaited' : 'absent';
  }

  get #copies(): readonly ClusterId[] {
    return this.#parts.ports.directory?.notes().recoveredCopies ?? [];
  }

  #reportOldNode(address: Address): void {
    problemsOf(this.#parts.ports.logger).raise({
      kind: 'old-node',
      subject: address,
      message: `A node of the cluster that this one has replaced has just run at ${address}`,
      fields: { address },
    });
  }
}
