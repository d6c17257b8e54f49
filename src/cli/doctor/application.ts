import { failuresText, instanceProblemsOf } from '../../base/pure/application-problems.ts';
import {
  type ApplicationReport,
  applicationText,
  type HostReport,
  isReadyStandby,
} from '../../base/pure/application-report.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { unprotectedProblem } from '../../base/pure/problems/views.ts';
import { type Finding, judge } from './finding.ts';
import { found } from './listed.ts';
import { type AskJson, isOlder, type Observation } from './observe.ts';

/** The report on the application, or why it is not known. */
export type ApplicationSighting =
  | ApplicationReport
  | { readonly state: 'unknown'; readonly reason: string };

/** The node first waits for those that are silent. */
const REPORT_MS = 10_000;

/** Asks for the report. Returns null if the cluster has no application. */
export async function sightApplication(
  json: AskJson,
  seen: readonly Observation[],
): Promise<ApplicationSighting | null> {
  const isExpected = seen.some(({ status }) => status.application !== undefined);
  if (!isExpected && seen.length > 0) return null;
  try {
    const report = (await json('/application', REPORT_MS)) as ApplicationReport;
    return report.state === 'none' ? null : report;
  } catch (error) {
    return isExpected ? { state: 'unknown', reason: messageOf(error) } : null;
  }
}

/** Checks that the application serves, and that it would after the loss of its machine. */
export function judgeApplication(
  report: ApplicationSighting | null,
  seen: readonly Observation[],
): readonly Finding[] {
  if (report === null) return [];
  if (report.state === 'unknown') {
    const message = `The application was not checked: ${report.reason}`;
    return [found({ kind: 'application-unchecked', message })];
  }
  const listing = seen.filter((one) => !isOlder(one)).map(({ status }) => status.store.node_id);
  const ofHosts = report.nodes.flatMap((host) => {
    // The list of a node names its files already.
    const files = listing.includes(host.id) ? [] : host.unprotected.map(unprotectedProblem);
    const findings = [...judgeHost(host), ...files.map((file) => found(file))];
    return findings.map((one) => ({ ...one, node: host.id }));
  });
  return [judgeState(report), ...judgeStandbys(report), ...ofHosts];
}

/** Names the nodes that could take over. */
export function standbysText({ nodes }: ApplicationReport): string {
  const ids = nodes.filter(isReadyStandby).map(({ id }) => id);
  return `Ready to take over: ${ids.join(', ') || 'no node'}`;
}

function judgeState(report: ApplicationReport): Finding {
  const message = applicationText(report);
  const problem = { kind: 'application-down', message } as const;
  if (report.state === 'down') return found(problem);
  if (report.state === 'starting')
    return found({ ...problem, level: 'warning', remedy: 'If that lasts, check --health' });
  if (report.state !== 'stopped') return judge('application', message);
  const page = 'start-the-application.md';
  return found({ ...problem, level: 'warning', remedy: 'Run "quorlite app start"', page });
}

function judgeStandbys(report: ApplicationReport): Finding[] {
  const { state, nodes, unreachable } = report;
  const isAlone = nodes.length + unreachable.length <= 1;
  if (state !== 'serving' || isAlone || nodes[0]?.everywhere) return [];
  const message = standbysText(report);
  if (nodes.some(isReadyStandby)) return [judge('application', message)];
  return [found({ kind: 'no-standby', message })];
}

function* judgeHost(host: HostReport): Generator<Finding> {
  for (const problem of instanceProblemsOf(host)) yield found(problem);
  const failures = failuresText(host);
  if (failures !== null && !host.failing) yield judge('restarts', failures);
}
