/**
 * Decides whether a process is the member whose data directory it has, for this node and for its
 * peers. docs/guide/clones.md states the rules, and what they cannot tell apart.
 *
 * - A member that still answers is never displaced.
 * - A member at a new address opens no log until `StartCheck` has passed.
 * - A directory that was found to be a clone records that, because its original may be away at its
 *   next start. So does one that has created a second cluster, or whose cluster was replaced.
 * - No refusal by another cluster stops a node that may have replaced that cluster.
 */

import { must } from '../../../base/pure/assert.ts';
import type { ErrorText } from '../../../base/pure/error-table.ts';
import { type ErrorCode, messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import type { Address } from '../../../base/pure/ids.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { StartNotes } from '../../journal/directory.ts';
import { sameDirectory } from '../../peer/same-node.ts';
import type { Hello } from '../../peer/transport.ts';
import type { Member } from '../../raft/config.ts';
import { admit } from '../membership/admission.ts';
import { RefusalLog } from '../refusal-log.ts';
import { AbsentMembers } from './absent-members.ts';
import { AddressHints } from './address-hints.ts';
import type { IdentityParts } from './identity-parts.ts';
import { NewCluster } from './new-cluster.ts';
import { OtherClusters } from './other-clusters.ts';
import { PeerProcesses } from './peer-processes.ts';
import {
  CLONE,
  cloneError,
  FOREIGN,
  lonerError,
  PENDING,
  replacedError,
  SECOND_CLUSTER,
  secondClusterError,
} from './refusals.ts';
import { StartCheck } from './start-check.ts';
import { Succession } from './succession.ts';

const CODED = /^(wrong-incarnation|wrong-version|not-member|wrong-cluster): (.*)$/s;

/** Replaces the peer's own text, in which release 0.7 advises this node to empty its directory. */
const OTHER_CLUSTER =
  'wrong-cluster: the node at this address belongs to another cluster. Keep the data of both ' +
  'until you know which one is current; see quorlite help recovery.md';

const METRIC_KINDS = [
  'other-cluster',
  'own-cluster',
  'old-node',
  'recovered-elsewhere',
  'lost-writes',
  'went-back',
] as const;

/** Handles the handshakes and refusals of one node. Call `start` when it listens. */
export class NodeIdentity {
  /** The start of this process, in milliseconds since 1970. */
  readonly startedAtMs: number;
  readonly succession: Succession;
  readonly absent: AbsentMembers;
  readonly #journalPosition: number | null;
  readonly #parts: IdentityParts;
  readonly #peers: PeerProcesses;
  readonly #hints: AddressHints;
  readonly #refusals = new RefusalLog({ now: () => this.#parts.ports.clock.now() });
  readonly #otherClusters: OtherClusters;
  readonly #newCluster: NewCluster;
  /** The members that the log had at the start. */
  #stored: readonly Member[] = [];
  /** The address of this node among those, if it has started at another and may be a clone. */
  #movedFrom: Address | null = null;
  #check: StartCheck | null = null;
  #isClone = false;

  constructor(parts: IdentityParts) {
    const { options, ports, scope } = parts;
    this.#parts = parts;
    this.#peers = new PeerProcesses(options.id, ports);
    this.#hints = new AddressHints({
      ...ports,
      scope,
      members: () => this.#members,
      onChange: () => this.connect(),
    });
    this.#otherClusters = new OtherClusters(problemsOf(ports.logger));
    this.#newCluster = new NewCluster(scope, () => this.connect());
    const { directory, clock } = ports;
    this.startedAtMs = Math.max(0, Math.round(clock.calendar()));
    this.#journalPosition = directory?.isIntact === true ? directory.position() : null;
    this.succession = new Succession({
      ...parts,
      members: () => this.#members,
      note: (notes) => this.#note(notes),
    });
    this.absent = new AbsentMembers({
      scope,
      stored: directory?.notes().absentMembers ?? [],
      others: () => this.#members.filter(({ id }) => id !== options.id),
      connected: () => ports.transport.connected(),
      store: (absentMembers) => this.#note({ absentMembers }),
    });
  }

  /** The signs of second clusters and restored disks, as the labels of their metric. */
  get problems(): { readonly kind: string; readonly subject: string }[] {
    const problems = problemsOf(this.#parts.ports.logger).subjectsOf(...METRIC_KINDS);
    return problems.map(({ kind, subject }) => ({ kind: kind.replace('-', '_'), subject }));
  }

  /** What this node adds to its handshakes. */
  get hello(): Pick<Hello, 'process' | 'predecessors'> {
    if (this.#parts.ports.directory === undefined) return {};
    const process = { startedAtMs: this.startedAtMs, journalPosition: this.#journalPosition };
    return { process, predecessors: this.succession.predecessors };
  }

  /**
   * Calls `proceed` once the node may take part, which is at once unless its addresses are new.
   * `stored` are the members in its log. Returns false if it has to wait for other nodes.
   */
  start(stored: readonly Member[], proceed: () => void): boolean {
    const { options, ports, host } = this.#parts;
    const { id, incarnation, peerAddress } = host.self;
    const { directory } = ports;
    const clone = directory?.notes().clone ?? null;
    const formerCluster = directory?.notes().formerCluster ?? null;
    this.#stored = stored;
    const { successor } = this.succession;
    if (successor !== null) {
      host.fail(replacedError(host.self, successor));
      return true;
    }
    if (formerCluster !== null) {
      host.fail(secondClusterError(id, formerCluster));
      return true;
    }
    if (clone !== null && clone.original !== peerAddress) {
      this.#stopAsClone(clone.evidence);
      return true;
    }
    const recorded = stored.find((member) => member.incarnation === incarnation)?.peerAddress;
    if (recorded !== undefined && recorded !== peerAddress) this.#movedFrom = recorded;
    if (directory !== undefined) {
      this.#peers.start(this.#parts.scope, directory.position);
      this.#hints.start();
    }
    const onPassed = (): void => {
      this.#check = null;
      this.#note({ join: options.plan.join, clone: null });
      proceed();
    };
    if (!this.#needsCheck()) {
      onPassed();
      return true;
    }
    const others = stored.filter((one) => one.id !== id).map((one) => one.peerAddress);
    // A cluster of one may be a separated clone, whose former address is that of its original.
    const all = others.length === 0 ? [] : stored.map((one) => one.peerAddress);
    this.#check = new StartCheck({
      scope: this.#parts.scope,
      ...ports,
      id,
      cluster: host.cluster,
      others,
      addresses: () => [...new Set([...all, ...this.#join])],
      required: () => this.#required(),
      onPassed,
    });
    this.#check.start();
    return this.#required().length === 0 && options.usesDiscovery !== true;
  }

  /** Connects to the members, and to the addresses where a clone or another cluster would show. */
  connect(): void {
    const { options, ports, contacts, host } = this.#parts;
    if (this.#check !== null) {
      this.#check.dial();
      return;
    }
    this.#confirmMove();
    this.succession.inherit();
    const { peerAddress } = host.self;
    const { join } = options.plan;
    const members = [...host.config.members, ...this.#parts.roster().all];
    const isWatching = ports.directory !== undefined && peerAddress !== '';
    // A list with this node's own address is the same on all nodes.
    if (isWatching && !join.includes(peerAddress)) this.#otherClusters.onMembers(members, join);
    // A clone that advertises the address of its original finds the original there.
    const own = isWatching && this.#stored.length > 1 && !contacts.hasLeader ? [peerAddress] : [];
    // The answer of a caller can stop this node, so it must not come from an unknown one.
    if (options.plan.isAlone && options.authenticatesPeers === true && members.length > 0)
      this.#newCluster.onCreated();
    const probed = [...own, ...this.#otherClusters.vacated, ...this.#newCluster.asked];
    contacts.connect(this.#hints.apply(members), probed);
    this.#disconnectRemoved(members);
  }

  /** Returns why a node may not become a member, or null. */
  admitJoin(peer: Hello): ErrorText | null {
    return this.#admitMember({ ...peer, cluster: null });
  }

  /** Returns why a peer may not connect, or null. */
  admit(peer: Hello): string | null {
    // The port stays open until the owner of a stopped node closes it.
    if (this.#isClone) return 'the node at this address is a clone, and has stopped';
    if (this.succession.successor !== null) return `${PENDING}the node at this address has stopped`;
    const related = this.succession.refusalOf(peer);
    if (related !== null) return related;
    if (this.#check !== null) return this.#check.refusalOf(peer);
    this.absent.onHello(peer);
    const refusal = this.#admitMember(peer);
    if (refusal?.startsWith('wrong-cluster') === true) return this.#refuseForeign(peer, refusal);
    const member = this.#members.find(({ incarnation }) => incarnation === peer.incarnation);
    return refusal ?? this.#peers.admit(peer, member?.peerAddress ?? null);
  }

  onConnected(peer: Hello): void {
    this.#refusals.forget(peer.peerAddress);
    this.#peers.onConnected(peer);
    this.absent.onConnected(peer);
    this.#hints.watch();
    this.#confirmMove();
    this.succession.inherit();
  }

  /** Call it when the cluster of this node takes over the archive of another. */
  onTakeover(): void {
    this.#newCluster.onTakeover();
  }

  /** Returns why handshakes with `address` fail at present, or null. */
  refusalAt(address: Address): string | null {
    return this.#refusals.reasonAt(address);
  }

  onRefused(address: Address, reason: string): void {
    const { host, ports } = this.#parts;
    const { id, peerAddress } = host.self;
    this.#check?.onRefused(address, reason);
    if (this.succession.onRefused(address, reason)) return;
    const isOwn = address === peerAddress || address === this.#movedFrom;
    const isNamed = this.#join.includes(address);
    const isOfPeer = this.#members.some((one) => one.id !== id && one.peerAddress === address);
    const [, code, text = ''] = CODED.exec(reason) ?? [];
    if (this.#newCluster.hasAsked(address) && !isOfPeer) this.#onAnswer(address, reason);
    else if (reason === sameDirectory(id) && isOwn)
      this.#onClone(`${id} was running at ${address}`);
    else if (reason === sameDirectory(id) && this.#check !== null)
      // Either of the two may be the real one, so nothing is recorded.
      this.#stopAsClone(`${id} was running at ${address}`);
    else if (this.#otherClusters.vacated.includes(address)) {
      if (code === 'wrong-cluster') this.#otherClusters.onFound(address);
    } else if (reason.startsWith(CLONE)) this.#onClone(reason.slice(CLONE.length));
    else if (isOwn && !isNamed && !isOfPeer)
      ports.logger.debug?.('not a clone', { address, reason });
    else if (this.#isLoner && (reason === FOREIGN || code === 'wrong-cluster'))
      host.fail(lonerError(id, host.cluster, address));
    else if (code === 'wrong-cluster') {
      // An unrelated node may have taken over a member's address, so this node goes on.
      if (this.#parts.hasLeader()) this.#otherClusters.onFound(address);
      else this.#refusals.log(address, OTHER_CLUSTER, ports.logger);
    } else if (!reason.includes(PENDING)) {
      this.#refusals.log(address, reason, ports.logger);
      if (code !== undefined) this.#onRejected(new QuorliteError(code as ErrorCode, text));
    }
  }

  get #members(): readonly Member[] {
    const { members } = this.#parts.host.config;
    return members.length > 0 ? members : this.#stored;
  }

  /**
   * Whether this node has run alone, and is now told to join others. A node that release 0.7 has
   * recovered knows no predecessor, but its options have named other nodes before.
   */
  get #isLoner(): boolean {
    if (this.#check === null || this.#members.length !== 1) return false;
    if (this.succession.predecessors.length > 0) return false;
    const { options, ports } = this.#parts;
    const hadPeers = options.usesDiscovery === true || ports.directory?.notes().join?.length !== 0;
    return !(hadPeers && options.storedData?.mayBeRecovered() === true);
  }

  /** The join addresses of other nodes. */
  get #join(): readonly Address[] {
    const { contacts, host } = this.#parts;
    return contacts.plan.join.filter((address) => address !== host.self.peerAddress);
  }

  /** Compares the join addresses with those of the last start. */
  get #joinChange(): 'none' | 'new' | 'unknown' {
    const { join } = must(this.#parts.ports.directory, () => 'No directory').notes();
    if (join === null) return this.#join.length > 0 ? 'unknown' : 'none';
    return this.#join.some((address) => !join.includes(address)) ? 'new' : 'none';
  }

  /**
   * Ends a move once the log has the new address. Clones can record their addresses among
   * themselves, so one of the members that have not moved must also have accepted this node.
   */
  #confirmMove(): void {
    if (this.#movedFrom === null) return;
    const { host, ports } = this.#parts;
    const { members } = host.config;
    if (!isAmong(host.self, members)) return;
    const unmoved = members.filter((member) => isAmong(member, this.#stored));
    const isAccepted = ports.transport.connected().some((peer) => isAmong(peer, unmoved));
    if (isAccepted || unmoved.length === 0) this.#movedFrom = null;
  }

  /**
   * A removed peer may have been admitted before this node had read its log. The refusal of its
   * next handshake tells it of the removal. `kept` includes the peers whose grace still lasts.
   */
  #disconnectRemoved(kept: readonly Member[]): void {
    const { transport } = this.#parts.ports;
    for (const peer of transport.connected()) {
      if (kept.some(({ incarnation }) => incarnation === peer.incarnation)) continue;
      if (this.#admitMember(peer)?.startsWith('not-member') === true)
        transport.disconnect(peer.id, 'the peer was removed from the cluster');
    }
  }

  #admitMember(peer: Hello): ErrorText | null {
    const { options, host, roster } = this.#parts;
    const { cluster, config, leastFormat } = host;
    return admit({ id: options.id, cluster, config, removed: roster().removed, leastFormat }, peer);
  }

  /** Returns the refusal of a node of another cluster, which is `usual` unless more is known. */
  #refuseForeign(peer: Hello, usual: string): string {
    if (this.#parts.hasLeader() && this.#otherClusters.replacesMember(peer, this.#members)) {
      this.#otherClusters.onFound(peer.peerAddress);
      return SECOND_CLUSTER;
    }
    if (this.#members.length === 1) {
      this.#otherClusters.onDialled(peer);
      this.#newCluster.onDialled(peer);
    }
    return usual;
  }

  /** Handles the refusal of a node that `NewCluster` has asked. */
  #onAnswer(address: Address, reason: string): void {
    const { host } = this.#parts;
    if (!this.#newCluster.isNew) this.connect();
    else if (reason === SECOND_CLUSTER && this.#members.length === 1) {
      this.#note({ formerCluster: address });
      host.fail(secondClusterError(host.self.id, address));
    }
  }

  #needsCheck(): boolean {
    const { ports, options } = this.#parts;
    if (ports.directory === undefined || this.#stored.length === 0) return false;
    const hasMoved = this.#movedFrom !== null;
    if (this.#stored.length > 1) return hasMoved;
    // The only member of a cluster meets other nodes only through its join addresses.
    if (this.#joinChange !== 'none') return true;
    return hasMoved && (this.#join.length > 0 || options.usesDiscovery === true);
  }

  /** Returns the join addresses if they contradict the log: they are new, and name no member. */
  #required(): readonly Address[] {
    const join = this.#join;
    const namesMember = this.#stored.some(({ peerAddress }) => join.includes(peerAddress));
    return this.#stored.length > 1 && this.#joinChange === 'new' && !namesMember ? join : [];
  }

  #onRejected(error: QuorliteError): void {
    if (error.code !== 'not-member') this.#parts.host.fail(error);
    // A removed node needs its log, which names the members to join again. It is then told anew.
    else if (this.#check === null) {
      this.#parts.roster().onRefused();
      this.#parts.onRemoved();
    } else this.#check.pass();
  }

  #onClone(evidence: string): void {
    const { host, ports, hasLeader } = this.#parts;
    const original = this.#movedFrom;
    // A node that works at its recorded address goes on: the peer may have met the clone first.
    if (original === null && hasLeader()) {
      this.#refusals.log(host.self.peerAddress, `${CLONE}${evidence}`, ports.logger);
      return;
    }
    if (original !== null) this.#note({ clone: { original, evidence } });
    this.#stopAsClone(evidence);
  }

  #stopAsClone(evidence: string): void {
    const { host, ports } = this.#parts;
    this.#isClone = true;
    ports.transport.connect([]);
    host.fail(cloneError(host.self.id, evidence));
  }

  /** A failure is only logged, because a node must start on a full disk. */
  #note(notes: Partial<StartNotes>): void {
    const { directory, logger } = this.#parts.ports;
    try {
      directory?.note(notes);
    } catch (error) {
      logger.warn?.('Cannot update quorlite.json', { reason: messageOf(error) });
    }
  }
}

/** Whether `members` has that data directory at that address. */
function isAmong({ incarnation, peerAddress }: Member, members: readonly Member[]): boolean {
  return members.some((one) => one.incarnation === incarnation && one.peerAddress === peerAddress);
}
