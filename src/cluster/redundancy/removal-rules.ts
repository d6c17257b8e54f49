/** Decides from a report whether a node may be removed or drained. The console loads this file. */

import type { NodeId } from '../../base/pure/ids.ts';
import type {
  RedundancyNode,
  RedundancyReport,
  SurvivalGroup,
} from '../../base/pure/redundancy.ts';
import { causesText, remedyOf, subjectOf } from './advice.ts';

/** Why a node must stay. The text has the remedy, and no period at its end. */
export interface RemovalObstacle {
  /** A `passing` obstacle ends without an operator. */
  readonly kind: 'passing' | 'lasting';
  readonly text: string;
}

/** A running node leaves only when so many others have everything, if there are so many. */
const COPIES_LEFT = 2;

/** Returns why node `id` cannot be removed now, or null. */
export function removalObstacleOf(
  report: RedundancyReport,
  id: NodeId,
  acceptsLoss: boolean,
): RemovalObstacle | null {
  // A chain keeps its last complete node as a member, and its restart needs that node's removal.
  const groups = report.groups.filter(
    ({ nodes, placement, state }) =>
      nodes.includes(id) && !(placement === 'chain' && state === 'unavailable'),
  );
  const stuck = groups.filter(({ state }) => state === 'unavailable');
  if (stuck.length > 0) {
    const text = `the removal could not end, because requests fail for ${subjectOf(stuck)}`;
    return { kind: 'lasting', text: `${text}. ${remedyOf('unavailable', stuck)}` };
  }
  if (acceptsLoss) return null;
  if (!isSilent(report, id))
    return lackOfCopies(report, groups, id) ?? damageOfLastCopy(report, groups, id);
  // What the running nodes can serve, they have. So only damage makes a silent node the last copy.
  const hasData = report.nodes.some((one) => one.id === id && !one.witness);
  const needy = groups.filter((one) => dependsOn(one, id) || (hasData && one.state === 'damaged'));
  if (needy.length === 0) return null;
  const text = `it may have the only intact copy of ${subjectOf(needy)}`;
  return { kind: 'lasting', text: `${text}. Start it. If that is impossible, add --accept-loss` };
}

/** Returns why node `id` cannot be drained now, or null. A drain is the remedy for a lost node. */
export function drainObstacleOf(report: RedundancyReport, id: NodeId): string | null {
  const needy = report.groups.filter((one) => one.placement === 'team' && dependsOn(one, id));
  if (needy.length === 0 || isSilent(report, id)) return null;
  const causes = causesText(needy.flatMap((one) => one.causes));
  const text = `it has the only complete copy of ${subjectOf(needy)} (${causes})`;
  return `${text}. ${remedyOf('at-risk', needy)}`;
}

function lackOfCopies(
  report: RedundancyReport,
  groups: readonly SurvivalGroup[],
  id: NodeId,
): RemovalObstacle | null {
  const needy = groups.filter((group) => awaitedNodesOf(report, group, id).length > 0);
  if (needy.length === 0) return null;
  const awaited = [...new Set(needy.flatMap((group) => awaitedNodesOf(report, group, id)))];
  const which = needy.some((group) => dependsOn(group, id)) ? 'the only complete' : 'a second';
  const text = `it is needed for ${which} copy of ${subjectOf(needy, report)}`;
  const names = awaited.join(', ');
  if (awaited.every((one) => isSilent(report, one)))
    return { kind: 'lasting', text: `${text}. Start ${names}, or remove ${names} first` };
  const sick = report.nodes.find((one) => one.state === 'sick' && awaited.includes(one.id));
  if (sick !== undefined)
    return { kind: 'lasting', text: `${text}. Repair the disk of ${sick.id}, or remove that node` };
  return { kind: 'passing', text: `${text}, until the copy on ${names} is complete` };
}

/** Two damaged copies may lack different parts, and the report does not say which. */
function damageOfLastCopy(
  report: RedundancyReport,
  groups: readonly SurvivalGroup[],
  id: NodeId,
): RemovalObstacle | null {
  const withData = report.nodes.filter(({ witness }) => !witness).map((one) => one.id);
  const leavesOne = ({ nodes }: SurvivalGroup): boolean =>
    nodes.filter((one) => one !== id && withData.includes(one)).length === 1;
  const needy = groups.filter((one) => one.state === 'damaged' && leavesOne(one));
  if (needy.length === 0 || !withData.includes(id)) return null;
  const text = `it may have parts of ${subjectOf(needy)} that the remaining copy lacks`;
  return {
    kind: 'lasting',
    text: `${text}. Restore or delete what is damaged, or add --accept-loss`,
  };
}

/** Returns the nodes that lack a whole copy, if too few have one for `id` to leave. */
function awaitedNodesOf(report: RedundancyReport, group: SurvivalGroup, id: NodeId): NodeId[] {
  // A team or a chain fills another node before it lets one go.
  if (group.placement !== 'all' && !dependsOn(group, id)) return [];
  const others = report.nodes.filter(
    (one) => one.id !== id && !one.witness && group.nodes.includes(one.id),
  );
  const lacking = others.filter((one) => !isDependable(group, one));
  const isEnough = others.length - lacking.length >= Math.min(COPIES_LEFT, others.length);
  return isEnough ? [] : lacking.map((one) => one.id);
}

/** Damage that all copies have is no reason to wait. */
function isDependable(group: SurvivalGroup, { id, state }: RedundancyNode): boolean {
  if (state !== 'up') return false;
  if (group.state !== 'damaged') return group.copies.some((nodes) => nodes.join() === id);
  return !group.causes.some(({ node, kind }) => node === id && kind === 'behind');
}

function dependsOn({ state, losses }: SurvivalGroup, id: NodeId): boolean {
  const isFatal = losses.some(({ nodes, effect }) => effect === 'data-loss' && nodes.join() === id);
  return (state === 'at-risk' || state === 'damaged') && isFatal;
}

function isSilent({ nodes }: RedundancyReport, id: NodeId): boolean {
  return nodes.some((one) => one.id === id && one.state === 'silent');
}
