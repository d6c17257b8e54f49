import type { ChainView, Protocol } from '../../base/pure/chain-policy.ts';
import { below, type Random } from '../../base/pure/prng.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { sleep } from '../../base/system/waiting.ts';
import { chainOf, isReady, leaderOf } from '../ask.ts';
import { SLOW_CLUSTER_MS } from '../local-cluster.ts';
import type { NodeProcess } from '../processes.ts';
import type { Outages, Role } from './outages.ts';
import { drawMember, type Position, positionsOf } from './positions.ts';

/** On average, this many out of every ten kills target the leader. */
const LEADER_KILLS_OF_TEN = 7;
/** Upper bound of the random pause between a recovery and the next kill. */
const PAUSE_MS_MAX = 200;
const POLL_MS = 20;
/** A node that is down refuses at once, so only a slow one uses this time. */
const REQUEST_MS = 30_000;
/** How long to wait for a write after a kill, before the node starts again anyway. */
const RECOVERY_MS_MAX = 30_000;

/** A node to kill. */
interface Victim {
  readonly node: NodeProcess;
  /**
   * The node's roles, such as leader, under which the failover time is recorded. Empty for a Raft
   * follower, because killing a follower causes no failover.
   */
  readonly roles: readonly Role[];
}

/** Settings for `runKiller`. */
export interface KillerSettings {
  readonly nodes: readonly NodeProcess[];
  readonly protocol: Protocol;
  readonly outages: Outages;
  readonly random: Random;
  /** When aborted, no more nodes are killed. A recovery in progress is still measured. */
  readonly enough: AbortSignal;
  /** When aborted, `runKiller` returns without waiting for the cluster to recover. */
  readonly signal: AbortSignal;
  readonly onKill: (id: string, roles: readonly Role[]) => void;
}

/**
 * Repeats until aborted: kill a node with SIGKILL, wait until writes succeed again, restart the
 * node, and wait until it has caught up. Only one node is down at a time.
 *
 * @throws {Error} when the cluster does not recover
 */
export async function runKiller(settings: KillerSettings): Promise<void> {
  const { protocol, random, signal } = settings;
  const enough = AbortSignal.any([signal, settings.enough]);
  const due = new Set<Position>();
  for (;;) {
    // With chain replication, `inChain` waits for the previously killed node to rejoin the chain
    // before it picks the next victim.
    const victim = await (protocol === 'chain' ? inChain(settings, due) : inRaft(settings));
    if (victim === null || enough.aborted) return;
    settings.outages.onKilled(performance.now(), victim.roles);
    const gone = victim.node.kill();
    settings.onKill(victim.node.spec.id, victim.roles);
    await gone;
    await recovered(settings);
    await heal([victim.node], signal);
    await sleep(SYSTEM_CLOCK, below(random, PAUSE_MS_MAX), enough);
  }
}

/**
 * Waits until all nodes belong to the replication chain of the database `main`, and report the same
 * epoch (configuration version). Returns the chain, or null if aborted.
 *
 * @throws {Error} on timeout
 */
export async function wholeChain(
  nodes: readonly NodeProcess[],
  signal: AbortSignal,
): Promise<ChainView | null> {
  let views: readonly (ChainView | null)[] = [];
  await until('all nodes are in the replication chain', signal, async () => {
    views = await Promise.all(nodes.map(({ url }) => chainOf({ url, timeoutMs: REQUEST_MS })));
    return views.every(
      (view) =>
        view?.order.length === nodes.length &&
        view.coordinator !== null &&
        view.epoch === views[0]?.epoch,
    );
  });
  return signal.aborted ? null : (views[0] ?? null);
}

/**
 * Waits for a leader and returns its process.
 *
 * @throws {Error} if no leader is elected in time
 */
export async function currentLeader(
  nodes: readonly NodeProcess[],
  signal: AbortSignal,
): Promise<NodeProcess> {
  const first = nodes[0];
  if (first === undefined) throw new Error('Cannot find a leader: there are no nodes');
  let found: NodeProcess = first;
  await until('a leader is elected', signal, async () => {
    for (const { url } of nodes) {
      const id = await leaderOf({ url, timeoutMs: REQUEST_MS });
      const leader = nodes.find((node) => node.spec.id === id && node.running);
      if (leader !== undefined) {
        found = leader;
        return true;
      }
    }
    return false;
  });
  return found;
}

/** Starts any nodes that are down, and waits until all are up to date and ready for requests. */
export async function heal(nodes: readonly NodeProcess[], signal: AbortSignal): Promise<void> {
  for (const node of nodes) node.start();
  for (const node of nodes) await healed(node, signal);
}

async function inRaft({ nodes, random, signal }: KillerSettings): Promise<Victim> {
  const leader = await currentLeader(nodes, signal);
  const others = nodes.filter((node) => node !== leader);
  const other = others[below(random, others.length)] ?? leader;
  const node = below(random, 10) < LEADER_KILLS_OF_TEN ? leader : other;
  return { node, roles: node === leader ? ['leader'] : [] };
}

async function inChain(
  { nodes, random, signal }: KillerSettings,
  due: Set<Position>,
): Promise<Victim | null> {
  const chain = await wholeChain(nodes, signal);
  if (chain === null) return null;
  const id = drawMember(chain, due, random);
  const node = nodes.find(({ spec }) => spec.id === id);
  if (node === undefined)
    throw new Error(`The replication chain includes node "${id}", which this demo did not start`);
  return { node, roles: positionsOf(id, chain) };
}

/** Waits until a write succeeds again, for at most `RECOVERY_MS_MAX`. */
async function recovered({ outages, signal }: KillerSettings): Promise<void> {
  const over = new AbortController();
  const waiting = AbortSignal.any([signal, over.signal]);
  await Promise.race([outages.recovered(), sleep(SYSTEM_CLOCK, RECOVERY_MS_MAX, waiting)]);
  over.abort();
}

async function healed(node: NodeProcess, signal: AbortSignal): Promise<void> {
  await until(`${node.spec.id} serves requests again`, signal, async () => {
    if (!(await node.started())) {
      const lastLines = (await node.exited())?.lastLines.join(' ') ?? '';
      throw new Error(`${node.spec.id} did not start: ${lastLines}`);
    }
    return isReady({ url: node.url, timeoutMs: REQUEST_MS });
  });
}

/** Polls until `holds` returns true or `signal` is aborted. Throws on timeout. */
export async function until(
  what: string,
  signal: AbortSignal,
  holds: () => Promise<boolean>,
): Promise<void> {
  const deadlineMs = performance.now() + SLOW_CLUSTER_MS;
  while (!signal.aborted && !(await holds())) {
    if (performance.now() > deadlineMs) {
      throw new Error(`Timed out after ${SLOW_CLUSTER_MS / 1000} s waiting until ${what}`);
    }
    await sleep(SYSTEM_CLOCK, POLL_MS, signal);
  }
}
