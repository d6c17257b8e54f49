import { type ChainNode, idsOf, isShort } from '../../../src/replication/chain/layout.ts';
import type { Index } from '../../../src/replication/raft/entry.ts';
import type { Participant } from '../participant.ts';
import { type Invariant, Violation, type World } from '../watch.ts';
import type { SimulatedCatalog } from './catalog.ts';

/** The invariants specific to chain replication, checked after every step. */
export function chainInvariants(
  group: { readonly participants: readonly Participant[] },
  catalog: SimulatedCatalog,
): Invariant[] {
  return [durablePrefix(catalog), onAllDisks(catalog), fenced(group), complete(catalog)];
}

/**
 * I19: if a chain member reports an entry as durable, the entry is on that member's disk and on the
 * disks of all members before it in the chain.
 */
function durablePrefix(catalog: SimulatedCatalog): Invariant {
  return {
    id: 'I19',
    onForward: (world, node, { epoch, durable }) => {
      if (node.submitted.termAt(durable) !== epoch) return;
      const order = catalog.ofEpoch(epoch)?.order ?? [];
      // Do not check nodes that have log entries from a later epoch (a newer chain membership).
      // They are allowed to have overwritten the reported entry if it was not committed.
      const before = order
        .slice(0, idsOf(order).indexOf(node.id) + 1)
        .filter(
          ({ id }) => !world.nodes.some((one) => one.id === id && one.submitted.lastTerm > epoch),
        );
      const missing = lacking(world, before, durable, epoch);
      if (missing === null) return;
      throw new Violation(
        'I19',
        `${node.id} reports entry ${durable} as durable, but ${missing} has not stored it`,
      );
    },
  };
}

/**
 * I20: an entry is committed only if the chain has at least its minimum number of members, and all
 * members have the entry on disk. The check uses the membership under which the entry was written.
 */
function onAllDisks(catalog: SimulatedCatalog): Invariant {
  let checked: Index = 0;
  return {
    id: 'I20',
    onCore: (world, node, { after: { commit } }) => {
      const epoch = node.submitted.termAt(commit);
      if (commit <= checked || epoch === null) return;
      checked = commit;
      const layout = catalog.ofEpoch(epoch);
      const text = `${node.id} commits entry ${commit} in epoch ${epoch}`;
      if (layout === null) throw new Violation('I20', `${text}, but the catalog has no such epoch`);
      if (isShort(layout))
        throw new Violation('I20', `${text}, but that epoch has too few members`);
      const missing = lacking(world, layout.order, commit, epoch);
      if (missing !== null) throw new Violation('I20', `${text}, but ${missing} has not stored it`);
    },
  };
}

/**
 * I21: a node that would answer a strongly consistent read has every committed entry. Also, at most
 * one of those nodes acts as the tail of the chain at any time.
 */
function fenced(group: { readonly participants: readonly Participant[] }): Invariant {
  return {
    id: 'I21',
    onCore: ({ globalLog }) => {
      const { commit, committed } = globalLog;
      const tails = [];
      for (const participant of group.participants) {
        const core = participant.replica?.core;
        if (core?.protocol !== 'chain' || !participant.holdsLease()) continue;
        if (commit >= core.first && core.term(commit) !== committed[commit - 1]?.term) {
          throw new Violation(
            'I21',
            `${participant.id} would answer a read without entry ${commit}`,
          );
        }
        // Do not count a node as the tail if its commit index is above the global commit index.
        // Such a node has run ahead of the other nodes in simulated time, which happens during a
        // blocking disk call. Its state therefore cannot be compared with theirs yet.
        const isTail = core.config.voters.at(-1) === participant.id && core.commit <= commit;
        if (isTail && core.report().hasBegun) tails.push(participant.id);
      }
      if (tails.length > 1) throw new Violation('I21', `${tails.join(' and ')} are both the tail`);
    },
  };
}

/** I22: the head, and every node that may become the head, has all committed entries on disk. */
function complete(catalog: SimulatedCatalog): Invariant {
  return {
    id: 'I22',
    onCore: (world) => {
      const { commit, committed } = world.globalLog;
      const { complete: nodes = [], order = [] } = catalog.newest ?? {};
      const term = committed[commit - 1]?.term ?? 0;
      const missing = lacking(world, [...nodes, ...order.slice(0, 1)], commit, term);
      if (missing === null) return;
      throw new Violation(
        'I22',
        `${missing} is eligible to be the head, but lacks committed entry ${commit}`,
      );
    },
  };
}

/** Returns the first of `nodes` whose disk lacks the given log entry. Skips corrupted disks. */
function lacking(world: World, nodes: readonly ChainNode[], index: Index, term: number) {
  const ids = idsOf(nodes);
  const found = world.nodes.find(({ id, tainted, durable }) => {
    return ids.includes(id) && !tainted && !durable.holds(index, term);
  });
  return found?.id ?? null;
}
