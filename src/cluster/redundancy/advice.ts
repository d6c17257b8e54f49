/**
 * Puts a report into words, so that the log and all commands give the same advice. The console
 * loads this file.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import {
  ABSENCE_TEXTS,
  type NodeLoss,
  type RedundancyCause,
  type RedundancyReport,
  type RedundancyState,
  type SurvivalGroup,
} from '../../base/pure/redundancy.ts';
import { sh } from '../../base/pure/sh.ts';

/** A message has at most so many names of each kind. */
export const NAMED_MAX = 3;

/** What is wrong with some databases and volumes. No text ends with a period. */
export interface RedundancyProblem {
  readonly state: RedundancyState;
  readonly groups: readonly SurvivalGroup[];
  readonly effect: string;
  /** The effect with its causes. */
  readonly message: string;
  readonly remedy: string;
}

const CAUSES: Readonly<Record<RedundancyCause['kind'], (node: NodeId) => string>> = {
  silent: (node) => `${node} does not answer`,
  unknown: (node) => `${node} runs release 0.6`,
  sick: (node) => `the disk of ${node} hangs`,
  'no-room': (node) => `the disk of ${node} could not keep the missing writes`,
  damaged: (node) => `the copy on ${node} is damaged`,
  behind: (node) => `${node} is behind`,
};

const REMEDIES: typeof CAUSES = {
  silent: (node) => `Start ${node}, or replace it`,
  unknown: (node) => `Upgrade ${node}`,
  sick: (node) => `Check the disk of ${node}`,
  'no-room': (node) => `Free or add disk space on ${node}`,
  damaged: (node) => `Wait for the repair of ${node}, and check its disk`,
  behind: (node) => `Let ${node} catch up`,
};

/** Whether a state is an error: data is unavailable, or one step from being lost. */
export function isAlarming(state: RedundancyState): boolean {
  return state === 'unavailable' || state === 'damaged' || state === 'at-risk';
}

/** Returns one problem for each state other than `healthy`, the worst first. */
export function redundancyProblemsOf(report: RedundancyReport): RedundancyProblem[] {
  const troubled = report.groups.filter(({ state }) => state !== 'healthy');
  return [...Map.groupBy(troubled, ({ state }) => state)].map(([state, groups]) => {
    const effect = capitalized(effectText(state, groups, subjectOf(groups, report)));
    const causes = causesText(causesIn(groups));
    const message = causes === '' ? effect : `${effect}: ${causes}`;
    return { state, groups, effect, message, remedy: remedyOf(state, groups) };
  });
}

/** Answers "what would we survive?" in one sentence, without its period. */
export function survivalText(report: RedundancyReport): string {
  const { state, groups } = report;
  const worst = groups.filter((one) => one.state === state);
  const exposed = state === 'healthy' ? worst.filter(({ losses }) => losses.length > 0) : worst;
  if (exposed.length > 0) return effectText(state, exposed, subjectOf(exposed, report));
  const count = Math.max(1, Math.min(...groups.map(({ tolerates }) => tolerates)));
  return `all data survives the loss of any ${count === 1 ? 'one node' : `${count} nodes`}`;
}

/** Names the databases and volumes of `groups`, which are some of those of `report`. */
export function subjectOf(groups: readonly SurvivalGroup[], report?: RedundancyReport): string {
  if (groups.length === report?.groups.length)
    return groups.some((one) => one.volumeCount > 0)
      ? 'all volumes and databases'
      : 'all databases';
  const listOf = (kind: 'database' | 'volume'): string[] => {
    const count = groups.reduce((sum, one) => sum + one[`${kind}Count`], 0);
    const names = groups.flatMap((one) => one[`${kind}s`]);
    return count === 0 ? [] : [`the ${kind}${count === 1 ? '' : 's'} ${namesText(names, count)}`];
  };
  const catalog = groups.some((one) => one.catalog) ? ['the catalog'] : [];
  return [...listOf('volume'), ...listOf('database'), ...catalog].join(' and ');
}

/** Lists the first of `count` names. */
export function namesText(names: readonly string[], count: number = names.length): string {
  const shown = names.slice(0, NAMED_MAX);
  return shown.join(', ') + (count > shown.length ? ` (and ${count - shown.length} more)` : '');
}

/** Says what is wrong with each node. */
export function causesText(causes: readonly RedundancyCause[]): string {
  return [...new Set(causes.map(causeText))].join('; ');
}

/** Says what to do about `groups`, which all have this state. */
export function remedyOf(state: RedundancyState, groups: readonly SurvivalGroup[]): string {
  const causes = causesIn(groups);
  const silent = new Set(causes.filter(({ kind }) => kind === 'silent').map(({ node }) => node));
  const start = `Start ${[...silent].join(', ')}`;
  if (state === 'damaged') {
    const last =
      'check the disks, and restore or delete what is damaged (quorlite help save-the-data.md)';
    return silent.size === 0 ? capitalized(last) : `${start}. If no repair follows, ${last}`;
  }
  if (state !== 'unavailable') {
    const steps = new Set(causes.map(remedyText));
    return [...steps, 'Stop no other node meanwhile'].join('. ');
  }
  const first = silent.size === 0 ? 'If that lasts' : `${start}. If that is impossible`;
  const force = 'load a backup, or drop the database, with --force';
  if (groups.every(({ placement }) => placement !== 'all')) return `${first}, ${force}`;
  return `${first}, run "quorlite recover" on a node with data. For what it cannot save, ${force}`;
}

/** Returns `text` with a capital first letter. */
export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

function causeText({ kind, node, absence }: RedundancyCause): string {
  return absence === undefined ? CAUSES[kind](node) : `${node} ${ABSENCE_TEXTS[absence]}`;
}

function remedyText({ kind, node, absence }: RedundancyCause): string {
  if (absence !== 'empty') return REMEDIES[kind](node);
  return (
    `Mount the disk of ${node}, or run ` +
    `"${sh`quorlite cluster remove ${node}`}" and start it again`
  );
}

function effectText(
  state: RedundancyState,
  groups: readonly SurvivalGroup[],
  subject: string,
): string {
  if (state === 'unavailable') return `requests fail for ${subject}`;
  if (state === 'damaged') return `no node has an intact copy of ${subject}`;
  if (state === 'unknown') return `not every node says what it has of ${subject}`;
  const all = groups.flatMap(({ losses }) => losses);
  const fatal = all.filter(({ effect }) => effect === 'data-loss');
  if (fatal.length === 0 || state === 'degraded')
    return `the loss of ${lossesText(all)} would stop ${subject}`;
  return `the loss of ${lossesText(fatal)} would destroy acknowledged writes of ${subject}`;
}

/** Names only the smallest losses. */
function lossesText(losses: readonly NodeLoss[]): string {
  const size = losses.reduce((least, { nodes }) => Math.min(least, nodes.length), Infinity);
  const smallest = losses.filter(({ nodes }) => nodes.length === size);
  const texts = [...new Set(smallest.map(({ nodes }) => nodes.join(' and ')))].sort();
  if (size === 1 || texts.length === 1) return texts.join(' or ');
  return `${size} nodes, such as ${texts[0]},`;
}

function causesIn(groups: readonly SurvivalGroup[]): RedundancyCause[] {
  return groups.flatMap(({ causes }) => causes);
}
