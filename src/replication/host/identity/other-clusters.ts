/**
 * The first node of a cluster often has no join addresses. If it starts again without its data, it
 * creates a second cluster, and only the former members can notice that. So they keep dialling it.
 * `NewCluster` then stops it, where that is safe.
 */

import type { Address } from '../../../base/pure/ids.ts';
import { LogLimit } from '../../../base/pure/logger.ts';
import type { Hello } from '../../peer/transport.ts';
import type { Member } from '../../raft/config.ts';
import type { IdentityProblems } from '../../replica/identity-problems.ts';
import type { NodePorts } from '../node-ports.ts';

/** The error is repeated this often, while its cause lasts. */
const REPEAT_MS = 60_000;

/** Reports a second cluster, on both of its sides. */
export class OtherClusters {
  readonly #ports: Pick<NodePorts, 'clock' | 'logger'>;
  readonly #problems: IdentityProblems;
  /** The members that this process has seen at its join addresses. */
  readonly #seeds = new Map<Address, Member>();
  #vacated: readonly Address[] = [];
  readonly #logLimit: LogLimit;

  constructor(ports: Pick<NodePorts, 'clock' | 'logger'>, problems: IdentityProblems) {
    this.#ports = ports;
    this.#logLimit = new LogLimit(ports.clock, REPEAT_MS);
    this.#problems = problems;
  }

  /** The join addresses whose members were removed. */
  get vacated(): readonly Address[] {
    return this.#vacated;
  }

  /** Updates `vacated`. `seeds` are the addresses of nodes that may have no join addresses. */
  onMembers(members: readonly Member[], seeds: readonly Address[]): void {
    for (const member of members)
      if (seeds.includes(member.peerAddress)) this.#seeds.set(member.peerAddress, member);
    const isGone = ({ incarnation }: Member): boolean =>
      members.every((member) => member.incarnation !== incarnation);
    this.#vacated = [...this.#seeds.values()].filter(isGone).map((one) => one.peerAddress);
  }

  /** Whether `peer` has the id and address of a member or former member, but a new directory. */
  replacesMember(peer: Hello, members: readonly Member[]): boolean {
    return [...members, ...this.#seeds.values()].some(
      ({ id, peerAddress, incarnation }) =>
        id === peer.id && peerAddress === peer.peerAddress && incarnation !== peer.incarnation,
    );
  }

  /** Call it when this node, the only member of its cluster, is dialled from another. */
  onDialled({ id, peerAddress, cluster }: Hello): void {
    this.#problems.note({ kind: 'own_cluster', subject: peerAddress }, this.#ports.clock.now());
    this.#log('This node is a cluster of its own, but another cluster expects a member here', {
      peer: id,
      address: peerAddress,
      cluster,
      advice:
        'The two clusters do not share their writes. If this node was recovered or restored, ' +
        'stop the old nodes. If it only replaces a lost member, stop it, ' +
        `set its data directory aside, and start it with --join ${peerAddress}`,
    });
  }

  /** Call it when this node, whose cluster works, has dialled a node of another. */
  onFound(address: Address): void {
    this.#problems.note({ kind: 'other_cluster', subject: address }, this.#ports.clock.now());
    this.#log('Another cluster runs at the address of a member or former member', {
      address,
      advice:
        'The two clusters do not share their writes. If one was recovered or restored from the ' +
        'other, stop the old one. If that node only replaces a lost member, stop it, move its ' +
        'data directory away, and start it with --join. Delete no data directory',
    });
  }

  #log(message: string, fields: Readonly<Record<string, string | null>>): void {
    if (this.#logLimit.allows()) this.#ports.logger.error?.(message, fields);
  }
}
