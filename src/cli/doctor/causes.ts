/** Makes one cause give one finding. The table of problems says which follow from which. */

import type { ProblemDefinition } from '../../base/pure/problems/definition.ts';
import { definitionOf } from '../../base/pure/problems/table.ts';
import type { Finding } from './finding.ts';

/**
 * Keeps the first finding of each problem, and folds each finding that another explains into that
 * one. The result has the highest level of all that it stands for.
 */
export function withoutEffects(given: readonly Finding[]): Finding[] {
  const findings = [...Map.groupBy(given, identityOf).values()].flatMap(
    (same) => same.find(({ level }) => level === 'error') ?? same.slice(0, 1),
  );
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

/** The nodes can word a problem of the cluster differently. */
function identityOf({ check, kind, node, subject, path, id, message }: Finding): string {
  const isOfCluster = kind !== undefined && node === undefined;
  return JSON.stringify([check, kind, node, subject, path, id, isOfCluster || message]);
}

function rootCauseOf(finding: Finding, all: readonly Finding[]): Finding {
  const { here = [], anywhere = [] } = explanationOf(finding);
  const isHere = ({ node }: Finding): boolean =>
    node === finding.node || (node !== undefined && node === finding.subject);
  const [cause] = [
    ...here.flatMap((kind) => all.filter((one) => one.kind === kind && isHere(one))),
    ...anywhere.flatMap((kind) => all.filter((one) => one.kind === kind)),
  ];
  return cause === undefined ? finding : rootCauseOf(cause, all);
}

/** A stored loss outlasts its cause, and must keep its id. */
function explanationOf({ kind, id }: Finding): NonNullable<ProblemDefinition['follows']> {
  if (kind === undefined || id !== undefined) return {};
  return definitionOf(kind)?.follows ?? {};
}
