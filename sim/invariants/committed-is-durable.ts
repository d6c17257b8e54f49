import type { NodeId } from '../../src/base/ids.ts';
import type { Config } from '../../src/raft/config.ts';
import type { Index } from '../../src/raft/entry.ts';
import { type Invariant, Violation, type WatchedNode, type World } from '../watch.ts';

/**
 * I6: when a leader commits an entry, it is on the disks of a majority (of both halves of a joint
 * configuration). This check also records each committed entry in the global log.
 */
export function committedIsDurable(): Invariant {
  /** The highest index checked. The global log can be ahead, since applying also extends it. */
  let durable: Index = 0;
  return {
    id: 'I6',
    onCore: (world, node, { before, after }) => {
      const from = Math.max(before?.commit ?? 0, node.handed.mark.index);
      for (let index = from + 1; index <= after.commit; index++) {
        const term = node.handed.termAt(index);
        const hash = node.handed.hashAt(index);
        if (term === null || hash === null) {
          throw new Violation(
            'I6',
            `${node.id} has commit index ${after.commit}, but its log ends at ${node.handed.last}`,
          );
        }
        const isNew = index > durable;
        world.truth.decide(index, { term, hash, decidedIn: after.term }, node.id);
        const configs = [before?.config ?? after.config, after.config];
        if (!isNew) continue;
        requireDurable(world, node, { index, term, configs });
        durable = index;
      }
    },
  };
}

function requireDurable(
  world: World,
  node: WatchedNode,
  what: { readonly index: Index; readonly term: number; readonly configs: readonly Config[] },
): void {
  const { index, term, configs } = what;
  const holders = new Set<NodeId>(
    // Count a wiped or corrupted disk too: it may have had the entry when it acknowledged.
    world.nodes
      .filter(({ durable, tainted }) => tainted || durable.holds(index, term))
      .map(({ id }) => id),
  );
  // In one turn, a leader may commit an entry and then append a new configuration, so accept a
  // majority of either configuration.
  if (configs.some((config) => hasMajority(config, holders))) return;
  throw new Violation(
    'I6',
    `Committed is durable: ${node.id} commits entry ${index} of term ${term}, stored on ` +
      `${[...holders].join(' ') || 'no node'}, which is not a majority of the voters ` +
      `${configs.at(-1)?.voters.join(' ')}`,
  );
}

function hasMajority(config: Config, holders: ReadonlySet<NodeId>): boolean {
  return [config.voters, config.votersOutgoing].every(
    (half) => half.length === 0 || half.filter((id) => holders.has(id)).length > half.length / 2,
  );
}
