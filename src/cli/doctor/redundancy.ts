/** Gets the report on redundancy, and turns it into findings. */

import { messageOf } from '../../base/pure/errors.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import {
  capitalized,
  NAMED_MAX,
  type RedundancyProblem,
  redundancyProblemsOf,
  survivalText,
} from '../../cluster/redundancy/advice.ts';
import { ofKind } from './causes.ts';
import { type Finding, judge } from './finding.ts';
import { samplesOf } from './metrics.ts';
import type { AskJson, Observation } from './observe.ts';
import { runbook } from './rules.ts';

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
    (one) => one.status.redundancy === undefined && connectionsOf(one) > othersIn(report),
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
  if (report.state !== 'healthy') return redundancyProblemsOf(report).map(findingOf);
  const isTooSmall = report.groups.some(({ catalog, tolerates }) => catalog && tolerates === 0);
  const advice = 'Run three or five voters. One of them can be a witness.';
  const message = capitalized(survivalText(report));
  return [judge('redundancy', message, [isTooSmall, 'warning', advice])];
}

function findingOf(problem: RedundancyProblem): Finding {
  const { state, groups, effect, message, remedy } = problem;
  const advice = `${remedy}. ${runbook('DataAtRisk')}`;
  if (state === 'unknown') return judge('redundancy', message, [true, 'unknown', `${remedy}.`]);
  const causes = groups.flatMap((one) => one.causes);
  if (state === 'unavailable' && groups.some(({ catalog }) => catalog))
    return ofKind('no-majority', judge('quorum', message, [true, 'error', advice]));
  if (state === 'unavailable' || state === 'damaged' || state === 'at-risk') {
    const finding = ofKind(state, judge('redundancy', message, [true, 'error', advice]));
    const node = causes.find(({ kind }) => kind === 'no-room')?.node;
    return state === 'at-risk' && node !== undefined ? { ...finding, node } : finding;
  }
  // Other findings name the nodes that are down or sick. Only this one names damage.
  const isOwnCause = causes.some(({ kind }) => kind === 'damaged');
  const finding = judge('redundancy', isOwnCause ? message : effect, [true, 'warning', advice]);
  return ofKind(isOwnCause ? 'copy-damaged' : 'degraded', finding);
}

/** Returns a node's last report, unless it has gained or lost a connection since. */
function currentReportOf(node: Observation): RedundancyReport | null {
  const { redundancy } = node.status;
  if (redundancy === undefined) return null;
  return othersIn(redundancy) === connectionsOf(node) ? redundancy : null;
}

/** Counts the members that have answered the node which made a report. */
function othersIn({ nodes }: RedundancyReport): number {
  return nodes.filter(({ state }) => state !== 'silent').length - 1;
}

/** A node that is in no cluster yet lacks the metric. */
function connectionsOf({ metrics }: Observation): number {
  return samplesOf(metrics, 'members_connected')[0]?.value ?? 0;
}
