/**
 * A virtual network for an isolated test: a bridge, and a network namespace for each node. The test
 * process is attached to the bridge and can always reach every node.
 *
 * To cut a link, the sender's ARP table maps the receiver to an unused MAC address, so packets are
 * silently dropped. This needs no firewall, can cut a single direction, and also affects existing
 * connections.
 */
import path from 'node:path';

import type { NodeSpec } from '../../src/cli/processes.ts';
import { STABLE_LEADER } from './cluster.ts';
import { run } from './isolated.ts';

/**
 * Shell commands that check whether this machine can create a bridge, a network namespace and a
 * veth pair. Pass them to `isolatedTest` as `needs`.
 */
export const NETWORK_NEEDS: string =
  'mkdir -p /run/netns; mount -t tmpfs tmpfs /run/netns; ip link add b0 type bridge; ' +
  'ip netns add x; ip link add v0 type veth peer name e0 netns x; nsenter --net=/run/netns/x true';

const SUBNET = '10.77.0';
const CLIENTS = 4001;
const PEERS = 4002;
const UNUSED_MAC = '02:00:00:00:00:ff';
const INTERFACE = 'eth0';

/** A one-way link between two nodes, identified by their indexes. */
export interface Link {
  readonly from: number;
  readonly to: number;
}

/** The network of one test. */
export class Network {
  readonly #count: number;

  /** Creates the network. A process can create only one. */
  constructor(count: number) {
    this.#count = count;
    run('mkdir', '-p', '/run/netns');
    run('mount', '-t', 'tmpfs', 'tmpfs', '/run/netns');
    run('ip', 'link', 'set', 'lo', 'up');
    run('ip', 'link', 'add', 'b0', 'type', 'bridge');
    run('ip', 'address', 'add', `${SUBNET}.254/24`, 'dev', 'b0');
    run('ip', 'link', 'set', 'b0', 'up');
    for (let at = 0; at < count; at++) makeNode(at);
    for (const link of this.#links()) this.#reach(link, hardwareOf(link.to));
  }

  /** Returns the specs of nodes that run in this network. */
  specs(directory: string, args: readonly string[] = STABLE_LEADER): readonly NodeSpec[] {
    const nodes = Array.from({ length: this.#count }, (_, at) => at);
    const join = nodes.map((at) => `${addressOf(at)}:${PEERS}`).join(',');
    // Peers on non-loopback addresses must authenticate each other.
    const cluster = ['--bootstrap-expect', String(this.#count), '--cluster-secret', 'test'];
    cluster.push('--allow-anonymous');
    return nodes.map((at) => ({
      id: `n${at + 1}`,
      directory: path.join(directory, `n${at + 1}`),
      http: `${addressOf(at)}:${CLIENTS}`,
      peer: `${addressOf(at)}:${PEERS}`,
      args: [...cluster, '--join', join, ...args],
      prefix: ['nsenter', `--net=/run/netns/${nameOf(at)}`],
    }));
  }

  /** Drops all packets on the given one-way links. */
  cut(...links: readonly Link[]): void {
    for (const link of links) this.#reach(link, UNUSED_MAC);
  }

  /** Cuts the link between two nodes in both directions. */
  partition(one: number, other: number): void {
    this.cut({ from: one, to: other }, { from: other, to: one });
  }

  /** Restores all links that were cut. */
  heal(): void {
    for (const link of this.#links()) this.#reach(link, hardwareOf(link.to));
  }

  /** Limits the node's incoming traffic to `megabits` per second. */
  slow(at: number, megabits: number): void {
    const shape = ['tbf', 'rate', `${megabits}mbit`, 'burst', '64kb', 'latency', '100ms'];
    run('tc', 'qdisc', 'replace', 'dev', `v${at}`, 'root', ...shape);
  }

  /** Makes each node drop this fraction of the packets from other nodes. */
  lose(share: number): void {
    for (let at = 0; at < this.#count; at++) {
      const random = ['-m', 'statistic', '--mode', 'random', '--probability', String(share)];
      const rule = ['-s', `${SUBNET}.0/24`, '!', '-d', `${SUBNET}.254`, ...random, '-j', 'DROP'];
      run('nsenter', `--net=/run/netns/${nameOf(at)}`, 'iptables', '-A', 'INPUT', ...rule);
    }
  }

  #reach({ from, to }: Link, hardware: string): void {
    const entry = [addressOf(to), 'lladdr', hardware, 'dev', INTERFACE, 'nud', 'permanent'];
    run('ip', '-n', nameOf(from), 'neighbour', 'replace', ...entry);
  }

  #links(): readonly Link[] {
    const nodes = Array.from({ length: this.#count }, (_, at) => at);
    return nodes.flatMap((from) => nodes.flatMap((to) => (from === to ? [] : [{ from, to }])));
  }
}

function makeNode(at: number): void {
  const name = nameOf(at);
  run('ip', 'netns', 'add', name);
  const inner = ['name', INTERFACE, 'address', hardwareOf(at), 'netns', name];
  run('ip', 'link', 'add', `v${at}`, 'type', 'veth', 'peer', ...inner);
  run('ip', 'link', 'set', `v${at}`, 'master', 'b0', 'up');
  run('ip', '-n', name, 'address', 'add', `${addressOf(at)}/24`, 'dev', INTERFACE);
  run('ip', '-n', name, 'link', 'set', INTERFACE, 'up');
  run('ip', '-n', name, 'link', 'set', 'lo', 'up');
}

function nameOf(at: number): string {
  return `q${at + 1}`;
}

function addressOf(at: number): string {
  return `${SUBNET}.${at + 1}`;
}

function hardwareOf(at: number): string {
  return `02:00:00:00:00:0${at + 1}`;
}
