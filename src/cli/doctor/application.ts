import {
  type ApplicationReport,
  applicationText,
  type HostReport,
  isReadyStandby,
} from '../../base/pure/application-report.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { ofKind } from './causes.ts';
import { type Finding, judge } from './finding.ts';
import type { AskJson, Observation } from './observe.ts';
import { judgeFile, runbook } from './rules.ts';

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
  if (report.state === 'unknown')
    return [
      judge('application', `The application was not checked: ${report.reason}`, [
        true,
        'warning',
        'Ask a node of release 0.5 or newer.',
      ]),
    ];
  const { state, nodes, unreachable } = report;
  const needsStandby =
    state === 'serving' && nodes.length + unreachable.length > 1 && !nodes[0]?.everywhere;
  const standbys = judge('application', standbysText(report), [
    !nodes.some(isReadyStandby),
    'warning',
    runbook('ApplicationBlocked'),
  ]);
  const isSeen = (id: string): boolean => seen.some(({ status }) => status.store.node_id === id);
  return [
    ofKind(
      'application-down',
      judge(
        'application',
        applicationText(report),
        [state === 'down', 'error', runbook('ApplicationDown')],
        [
          state === 'starting',
          'warning',
          `If that lasts, check --health. ${runbook('ApplicationDown')}`,
        ],
        [state === 'stopped', 'warning', 'Run: quorlite app start'],
      ),
    ),
    ...(needsStandby ? [ofKind('no-standby', standbys)] : []),
    ...nodes.flatMap((host) => {
      // The check of a node that this command can ask has named its files already.
      const files = isSeen(host.id) ? [] : host.unprotected.map(judgeFile);
      return [...judgeHost(host), ...files].map((one) => ({ ...one, node: host.id }));
    }),
  ];
}

/** Names the nodes that could take over. */
export function standbysText({ nodes }: ApplicationReport): string {
  const ids = nodes.filter(isReadyStandby).map(({ id }) => id);
  return `Ready to take over: ${ids.join(', ') || 'no node'}`;
}

function* judgeHost({
  obstacle,
  failure,
  failures,
  failing,
  health,
  warnings = [],
}: HostReport): Generator<Finding> {
  if (obstacle !== null) {
    const { message } = obstacle;
    const kind = /\bdisk\b/.test(message) ? 'disk-blocks-takeover' : 'takeover-blocked';
    yield ofKind(
      kind,
      judge('takeover', message, [true, 'warning', runbook('ApplicationBlocked')]),
    );
  }
  for (const warning of warnings)
    yield judge('setup', warning, [true, 'warning', runbook('ApplicationBlocked')]);
  if (health !== null)
    yield judge('health', `The health check fails: ${health}`, [
      true,
      'warning',
      runbook('ApplicationDown'),
    ]);
  if (failure !== null)
    yield judge(
      'restarts',
      `The application has failed ${failures} time(s). Last, it ${failure.reason}`,
      [failing, 'warning', runbook('ApplicationRestarts')],
    );
}
