/** Gets the report on redundancy, and turns it into findings. */

import { messageOf } from '../../base/pure/errors.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import {
  capitalized,
  NAMED_MAX,
  redundancyProblemsOf,
  survivalText,
} from '../../cluster/redundancy/advice.ts';
import { copyProblemsOf } from '../../cluster/redundancy/problems.ts';
import { type Finding, judge } from './finding.ts';
import { found } from './listed.ts';
import type { AskJson, Observation } from './observe.ts';

/** The report, or why there is none. */
export type RedundancySighting =
  | { readonly kind: 'seen'; readonly report: RedundancyReport }
  | { readonly kind: 'unseen'; readonly reason: string };

/** The node asks the others up to four times, and may have to judge many databases anew. */
const REPORT_MS = 30_000;

/** Asks any node for the report. Members that take longer than `timeoutMs` count as silent. */
export async function sightRedundancy(
  json: AskJson,
  timeoutMs: number,
): Promise<RedundancySighting> {
  const target = `/redundancy?limit=${NAMED_MAX}&timeout=${timeoutMs}ms`;
  try {
    return { kind: 'seen', report: (await json(target, REPORT_MS)) as RedundancyReport };
  } catch (error) {
    return { kind: 'unseen', reason: messageOf(error) };
  }
}

/** If the node that was asked misses others that run, prefers the last report of one of those. */
export function bestInformed(
  asked: RedundancySighting,
  seen: readonly Observation[],
): RedundancySighting {
  const running = seen.map(({ status }) => status.store.node_id);
  const missedBy = ({ nodes }: RedundancyReport): number =>
    nodes.filter(({ id, state }) => state === 'silent' && running.includes(id)).length;
  const fresh = asked.kind === 'seen' ? [asked.report] : [];
  const all = [...fresh, ...seen.flatMap((one) => currentReportOf(one) ?? [])];
  const [report] = all.sort((a, b) => missedBy(a) - missedBy(b));
  if (report === undefined) return asked;
  // A node that was upgraded too early must not declare an outage while the older nodes serve.
  const better = seen.filter(
    (one) => one.status.redundancy === undefined && one.connected > othersIn(report),
  );
  if (better.length === 0 || report.state !== 'unavailable' || missedBy(report) === 0)
    return { kind: 'seen', report };
  const ids = better.map(({ status }) => status.store.node_id).join(', ');
  return { kind: 'unseen', reason: `the only report is from a node that is cut off from ${ids}` };
}

/** Says what the cluster would survive. */
export function judgeRedundancy(sighting: RedundancySighting): readonly Finding[] {
  if (sighting.kind === 'unseen') {
    const message = `The copies were not checked: ${sighting.reason}`;
    return [
      judge('redundancy', message, [
        true,
        'unknown',
        'Ask a connected member of release 0.7 or newer.',
      ]),
    ];
  }
  const { report } = sighting;
  if (report.state === 'healthy')
    return isTooSmall(report) ? [] : [judge('redundancy', capitalized(survivalText(report)))];
  const unknown = redundancyProblemsOf(report)
    .filter(({ state }) => state === 'unknown')
    .map(({ message, remedy }) => judge('redundancy', message, [true, 'unknown', `${remedy}.`]));
  return [...copyProblemsOf(report).map((one) => found(one, one.node)), ...unknown];
}

/** Warns of a healthy cluster that could not lose a voter. */
export function judgeSize(report: RedundancyReport | null): Finding[] {
  if (report?.state !== 'healthy' || !isTooSmall(report)) return [];
  return [found({ kind: 'no-spare-voter', message: capitalized(survivalText(report)) })];
}

function isTooSmall({ groups }: RedundancyReport): boolean {
  return groups.some(({ catalog, tolerates }) => catalog && tolerates === 0);
}

/** Returns a node's last report, unless it has gained or lost a connection since. */
function currentReportOf(node: Observation): RedundancyReport | null {
  const { redundancy } = node.status;
  if (redundancy === undefined) return null;
  return othersIn(redundancy) === node.connected ? redundancy : null;
}

/** Counts the members that have answered the node which made a report. */
function othersIn({ nodes }: RedundancyReport): number {
  return nodes.filter(({ state }) => state !== 'silent').length - 1;
}
