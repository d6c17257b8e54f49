/** Makes one cause give one finding. The table says which problems follow from which. */

import { definitionOf } from '../../base/pure/problems/table.ts';
import type { Finding, FindingKind } from './finding.ts';

interface Explanation {
  /** Causes that count only on the node of the finding. */
  readonly here?: readonly string[];
  readonly anywhere?: readonly string[];
  /** Whether the message says more than the cause does, and is added to the cause's. */
  readonly isTold?: true;
}

const OUTAGES = ['no-majority', 'too-few-voters', 'unavailable'] as const;
const DAMAGES = ['damaged', 'at-risk', 'copy-damaged'] as const;
const DISKS = ['disk-full', 'disk-sick'] as const;

/** No kind may follow from itself, not even through others. */
const EXPLANATIONS: Readonly<Partial<Record<FindingKind, Explanation>>> = {
  disconnected: { here: ['node-down'] },
  'too-few-voters': { anywhere: ['no-majority'], isTold: true },
  'no-leader': { here: ['node-down', 'disk-sick'], anywhere: OUTAGES },
  lagging: { here: ['node-down', ...DISKS, 'starved'], anywhere: [...OUTAGES, 'at-risk'] },
  degraded: { anywhere: ['node-down', 'disk-sick'], isTold: true },
  'copies-lacking': { anywhere: ['node-down', ...DISKS], isTold: true },
  'files-lost': { anywhere: DAMAGES, isTold: true },
  'files-damaged': { anywhere: DAMAGES, isTold: true },
  'blobs-repaired': { here: ['files-repaired'] },
  'space-low': { here: ['disk-full', 'at-risk'], isTold: true },
  'volume-full': { anywhere: ['disk-full', 'space-low'], isTold: true },
  'disk-slow': { here: ['disk-sick'] },
  'clock-differs': { here: ['clock-wrong'] },
  'archive-unwritten': { anywhere: ['no-majority'] },
  'archive-overdue': { anywhere: ['archive-behind', 'no-majority'], isTold: true },
  'work-overdue': { anywhere: ['no-majority'] },
  'team-unavailable': { anywhere: OUTAGES },
  'moves-stuck': { anywhere: ['move-blocked'] },
  'application-down': { anywhere: ['no-majority'], isTold: true },
  'disk-blocks-takeover': { here: DISKS },
  'no-standby': {
    anywhere: ['takeover-blocked', 'disk-blocks-takeover', 'node-down'],
    isTold: true,
  },
};

/** Each node reports these, but they concern the cluster. */
const OF_CLUSTER: readonly string[] = ['copies-lacking', 'files-lost', 'volume-full'];

/** Gives a finding its kind, if it is a problem. */
export function ofKind(kind: FindingKind, finding: Finding): Finding {
  return finding.level === 'error' || finding.level === 'warning' ? { ...finding, kind } : finding;
}

/** Folds each finding that another explains into that one, which gets the higher level. */
export function withoutEffects(given: readonly Finding[]): Finding[] {
  const unique = new Map(given.map(placed).map((one) => [JSON.stringify(one), one]));
  const findings = [...unique.values()];
  const byCause = Map.groupBy(findings, (one) => rootCauseOf(one, findings));
  return findings.flatMap((cause) => {
    const all = byCause.get(cause);
    if (all === undefined) return [];
    const told = all.filter((one) => one !== cause && explanationOf(one).isTold === true);
    const message = [...new Set([cause, ...told].map((one) => one.message))].join('. ');
    const level = all.some((one) => one.level === 'error') ? 'error' : cause.level;
    return { ...cause, level, message };
  });
}

function placed(finding: Finding): Finding {
  const { node: _node, ...rest } = finding;
  const { kind = '', id } = finding;
  const isOfCluster = OF_CLUSTER.includes(kind) || definitionOf(kind)?.isOfCluster === true;
  return isOfCluster || id !== undefined ? rest : finding;
}

function rootCauseOf(finding: Finding, all: readonly Finding[]): Finding {
  const { here = [], anywhere = [] } = explanationOf(finding);
  const [cause] = [
    ...here.flatMap((kind) => all.filter((one) => one.kind === kind && one.node === finding.node)),
    ...anywhere.flatMap((kind) => all.filter((one) => one.kind === kind)),
  ];
  return cause === undefined ? finding : rootCauseOf(cause, all);
}

function explanationOf({ kind = '' }: Finding): Explanation {
  return definitionOf(kind)?.follows ?? EXPLANATIONS[kind as FindingKind] ?? {};
}
