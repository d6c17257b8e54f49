import type { NodeId } from '../../../src/base/pure/ids.ts';
import type { Config } from '../../../src/replication/raft/config.ts';
import type { Index } from '../../../src/replication/raft/entry.ts';
import { type Invariant, Violation, type WatchedNode, type World } from '../watch.ts';

/**
 * Invariant I6: when a leader commits an entry, a majority of the voters has it on disk. In a joint
 * configuration this must hold for both the old and the new voters. This check also updates the
 * simulator's record of all committed entries.
 */
export function committedIsDurable(): Invariant {
  /**
   * The highest log index whose durability has been checked. The commit index of `world.globalLog`
   * cannot serve this purpose, because another invariant may advance it before this check runs.
   */
  let durable: Index = 0;
  return {
    id: 'I6',
    onCore: (world, node, { before, after }) => {
      const from = Math.max(before?.commit ?? 0, node.submitted.mark.index);
      for (let index = from + 1; index <= after.commit; index++) {
        const term = node.submitted.termAt(index);
        const hash = node.submitted.hashAt(index);
        if (term === null || hash === null) {
          throw new Violation(
            'I6',
            `${node.id} commits entry ${after.commit}, but its log ends at ${node.submitted.last}`,
          );
        }
        const isNew = index > durable;
        world.globalLog.recordCommit(index, { term, hash, committedInTerm: after.term }, node.id);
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
    // A `tainted` node is one whose disk the simulator wiped or corrupted. Count it as having the
    // entry, because it may have stored and acknowledged the entry before the damage.
    world.nodes
      .filter(({ durable, tainted }) => tainted || durable.holds(index, term))
      .map(({ id }) => id),
  );
  // A leader may commit an entry and change the configuration in a single step. `configs` holds the
  // configurations from before and after that step. A majority in either one is enough.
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
