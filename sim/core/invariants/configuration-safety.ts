import type { Config } from '../../../src/replication/raft/config.ts';
import type { Index } from '../../../src/replication/raft/entry.ts';
import { type CoreSummary, type Invariant, Violation, type WatchedNode } from '../watch.ts';

/**
 * Invariant I9: a leader appends a new cluster configuration only after it has committed both the
 * previous configuration and an entry of its own term. Also, every majority of the new
 * configuration overlaps every majority of the previous one (Raft thesis 4.1, 4.3).
 *
 * If leaders did not first commit an entry of their own term, two successive leaders could each
 * make a different change to the same configuration. The majorities of the two resulting
 * configurations might not overlap (Ongaro, raft-dev 2015).
 */
export function configurationSafety(): Invariant {
  const lastConfigAt = new Map<number, { readonly lifetime: number; readonly index: Index }>();
  return {
    id: 'I9',
    onWrite: (_world, node, { write, core }) => {
      for (const entry of write.entries) {
        if (entry.kind !== 'config') continue;
        const before = lastConfigAt.get(node.number);
        lastConfigAt.set(node.number, { lifetime: node.lifetime, index: entry.index });
        if (core?.role !== 'leader' || entry.term !== core.term) continue;
        requireOwnCommit(node, core, entry.index);
        if (before?.lifetime !== node.lifetime || before.index >= entry.index) continue;
        const commit = Math.max(core.commit, write.commit);
        if (before.index <= commit) continue;
        throw new Violation(
          'I9',
          `${node.id} adds a configuration at index ${entry.index} while the one ` +
            `at ${before.index} is not committed (commit index ${commit})`,
        );
      }
    },
    onCore: (_world, node, { before, after }) => {
      if (before === null || before.config === after.config) return;
      if (after.role !== 'leader' || before.role !== 'leader') return;
      if (quorumsOverlap(before.config, after.config)) return;
      throw new Violation(
        'I9',
        `${node.id} changes the configuration from ${show(before.config)} to ` +
          `${show(after.config)}, whose majorities might not overlap`,
      );
    },
  };
}

function requireOwnCommit(node: WatchedNode, core: CoreSummary, index: Index): void {
  if (node.submitted.termAt(core.commit) === core.term) return;
  throw new Violation(
    'I9',
    `${node.id} adds a configuration at index ${index} before an entry of its ` +
      `term ${core.term} is committed (commit index ${core.commit})`,
  );
}

/** Whether every quorum of one configuration shares a member with every quorum of the other. */
export function quorumsOverlap(left: Config, right: Config): boolean {
  const ids = [
    ...new Set([left, right].flatMap((config) => [...config.voters, ...config.votersOutgoing])),
  ];
  const sets = 1 << ids.length;
  for (let set = 0; set < sets; set++) {
    const inside = ids.filter((_, i) => (set & (1 << i)) !== 0);
    const outside = ids.filter((_, i) => (set & (1 << i)) === 0);
    if (isQuorum(left, inside) && isQuorum(right, outside)) return false;
  }
  return true;
}

function isQuorum(config: Config, ids: readonly string[]): boolean {
  return [config.voters, config.votersOutgoing].every(
    (half) => half.length === 0 || half.filter((id) => ids.includes(id)).length > half.length / 2,
  );
}

function show({ voters, votersOutgoing }: Config): string {
  const outgoing = votersOutgoing.length > 0 ? ` | ${votersOutgoing.join(' ')}` : '';
  return `[${voters.join(' ')}${outgoing}]`;
}
