import type { Clock } from '../../../base/pure/clock.ts';
import type { Address, NodeId } from '../../../base/pure/ids.ts';
import type { Hello, Transport } from '../../peer/transport.ts';
import type { Member } from '../../raft/config.ts';
import type { Measures } from '../../replica/measures.ts';
import { Absence } from './absence.ts';
import type { JoinPlan } from './join-plan.ts';
import { isUnchanged } from './member.ts';

/** No node has this id, so a dial that expects it ends after the handshake. */
const NOBODY: NodeId = '';

/** Manages this node's connections to its peers and tracks disconnected members. */
export class Contacts {
  readonly absence: Absence;
  readonly #self: NodeId;
  readonly #transport: Transport;
  readonly #measures: Measures;
  /** Members whose connections have ended. */
  readonly #lost = new Map<NodeId, Member>();
  #plan: JoinPlan;
  /** The cluster members listed in the join response. */
  #hosts: readonly Member[] = [];
  #hasLeader = false;
  /** The peers that have had to reconnect since `greetAgain`. Null before its first call. */
  #reconnected: Set<NodeId> | null = null;

  constructor(
    { clock, transport }: { readonly clock: Clock; readonly transport: Transport },
    options: { readonly self: NodeId; readonly plan: JoinPlan; readonly measures: Measures },
  ) {
    const { self, plan, measures } = options;
    this.#self = self;
    this.#transport = transport;
    this.#measures = measures;
    this.#plan = plan;
    this.absence = new Absence(clock, (id) => {
      return id === self || transport.connected().some((peer) => peer.id === id);
    });
  }

  /** The current settings for joining or bootstrapping a cluster. */
  get plan(): JoinPlan {
    return this.#plan;
  }

  /** Whether this node has seen a leader since it started. */
  get hasLeader(): boolean {
    return this.#hasLeader;
  }

  /** Replaces the join settings. Call `connect` afterwards. */
  setJoinPlan(plan: JoinPlan): void {
    this.#plan = plan;
  }

  /**
   * Sets the cluster members listed in the join response. This node connects to them until it
   * receives a cluster configuration that includes itself.
   */
  meet(hosts: readonly Member[]): void {
    this.#hosts = hosts;
  }

  /**
   * Records that a leader is known. Returns true on the first call. The caller should then call
   * `connect`, so that this node stops dialing the addresses that it used to find the cluster.
   */
  onLeader(): boolean {
    const isNew = !this.#hasLeader;
    this.#hasLeader = true;
    return isNew;
  }

  /**
   * Sets the handshake message that this node sends on each new connection. Closes all existing
   * connections, so that peers reconnect and receive the new message. A handshake that is under way
   * may still deliver the old message, so each other peer's next connection is closed too.
   */
  greetAgain(hello: Hello): void {
    this.#transport.setHello(hello);
    this.#reconnected = new Set();
    for (const { id } of this.#transport.connected()) this.#reconnectOnce(id);
  }

  /**
   * Connects to `members`. If an id occurs twice, its first occurrence is used. Until this node has
   * found its cluster, it also connects to the addresses that were configured for joining. The
   * addresses in `probed` are dialled only to hear their refusals.
   */
  connect(members: readonly Member[], probed: readonly Address[]): void {
    const self = this.#self;
    // The address in a peer's handshake is newer than the one in the configuration.
    const heard = new Map(this.#transport.connected().map((one) => [one.incarnation, one]));
    const isMember = members.some(({ id }) => id === self);
    const all = isMember ? members : [...members, ...this.#hosts];
    const peers = all
      .filter(({ id }, at) => id !== self && all.findIndex((one) => one.id === id) === at)
      .map((member) => heard.get(member.incarnation) ?? member)
      .map(({ id, peerAddress }) => ({ id, address: peerAddress }));
    // Keep using the join addresses until this node has seen a leader and has peers.
    const isFound = this.#hasLeader && peers.length > 0;
    const places = isFound ? [] : this.#plan.join;
    const others = places.filter((place) => peers.every(({ address }) => address !== place));
    const wanted = [...peers, ...others.map((address) => ({ id: null, address }))];
    const probes = probed.filter((place) => wanted.every(({ address }) => address !== place));
    this.#transport.connect([...wanted, ...probes.map((address) => ({ id: NOBODY, address }))]);
  }

  /**
   * Called when a peer connects. If the peer is a cluster member that had disconnected, the
   * reconnection is counted in the `joins` metric.
   */
  onConnected(hello: Member): void {
    if (!this.#hasLeader) this.#reconnectOnce(hello.id);
    const known = this.#lost.get(hello.id);
    this.#lost.delete(hello.id);
    if (known?.incarnation !== hello.incarnation) return;
    this.#measures.joins++;
    if (isUnchanged(known, hello)) this.#measures.joinsOfMembers++;
    else this.#measures.joinsWithNewAddress++;
  }

  onDisconnected(member: Member): void {
    this.#lost.set(member.id, member);
  }

  #reconnectOnce(id: NodeId): void {
    if (this.#reconnected === null || this.#reconnected.has(id)) return;
    this.#reconnected.add(id);
    this.#transport.disconnect(id, 'this node must reconnect to send an updated handshake');
  }
}
