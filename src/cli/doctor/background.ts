import { ofKind } from './causes.ts';
import { type Finding, judge } from './finding.ts';
import type { Observation } from './observe.ts';
import { runbook } from './rules.ts';

/** Reports each kind of work that is overdue on a node, with the database that waits longest. */
export function judgeBackground(nodes: readonly Observation[]): readonly Finding[] {
  return nodes.flatMap(({ status }) =>
    Object.entries(status.background?.all ?? {}).flatMap(([work, { overdue, longest }]) => {
      const [first] = longest;
      if (overdue === 0 || first === undefined) return [];
      const last = first.succeeded ?? 'none on this node';
      const message =
        `Overdue for ${overdue} database(s). ${first.database} has waited ` +
        `${Math.round(first.lagMs / 1000)} s (last success: ${last})` +
        (first.error === null ? '' : `: ${first.error}`);
      const finding = judge(work, message, [true, 'warning', runbook('WorkOverdue')]);
      const kind = work === 'archive' ? 'archive-overdue' : 'work-overdue';
      return { ...ofKind(kind, finding), node: status.store.node_id };
    }),
  );
}
