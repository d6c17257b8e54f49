// Tier: service

import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { needProgram } from './programs.ts';

needProgram('promtool', 'apt-get install prometheus');

const DAY_S = 86_400;

/** The metrics of a standby for 40 minutes, in promtool's notation. */
const STANDBY = { serving: '0x40', stopped: '0x40', blocked: '0x40', failures_total: '0x40' };

/** How two nodes differ from that, and the alert that fires in the end. */
const CASES: readonly (readonly [nodes: Partial<typeof STANDBY>[], alert: string | null])[] = [
  [[{ serving: '1x40' }, {}], null],
  [[{ serving: '1x38 0 0' }, {}], null],
  [[{ serving: '1x30 0x9' }, {}], 'Down'],
  [[{ stopped: '0x30 1x9' }, { stopped: '0x30 1x9' }], null],
  [[{ stopped: '1x40' }, { stopped: '1x40' }], 'Stopped'],
  [[{ serving: '1x40', failures_total: '0x35 1x4' }, {}], 'Restarts'],
  [[{ serving: '1x40' }, { blocked: '1x40' }], 'Blocked'],
];

test('each alert of the application fires in its case, and in no other', () => {
  const tests = CASES.map(([nodes, alert]) => ({
    interval: '1m',
    input_series: nodes.flatMap((node, at) =>
      Object.entries({ ...STANDBY, ...node }).map(([name, values]) => ({
        series: `quorlite_application_${name}{job="quorlite",instance="n${at}"}`,
        values,
      })),
    ),
    promql_expr_test: expectFiring(alert && `Application${alert}`),
  }));
  checkRules(tests);
});

test('the alerts for certificates, disks and identities fire at their limits', () => {
  const end = 'certificate_expiry_timestamp_seconds';
  const cases = [
    [`${end}{kind="certificate"}`, 15 * DAY_S, null],
    [`${end}{kind="certificate"}`, 13 * DAY_S, 'CertificateExpires'],
    [`${end}{kind="certificate"}`, 45, 'CertificateExpires'],
    [`${end}{kind="ca"}`, 61 * DAY_S, null],
    [`${end}{kind="ca"}`, 59 * DAY_S, 'CertificateExpires'],
    ['disk_sick', 0, null],
    ['disk_sick', 1, 'DiskSick'],
    ['disk_wait_seconds', 11, 'DiskSick'],
    ['identity_problem{kind="went_back",subject="n2"}', 1, 'IdentityProblem'],
  ] as const;
  checkRules(
    cases.map(([series, value, alert]) => ({
      interval: '1m',
      input_series: [{ series: `quorlite_${series}`, values: `${value}x40` }],
      promql_expr_test: expectFiring(alert),
    })),
  );
});

test('the alert for a volume fires at 80 % of a limit', () => {
  const labels = '{volume="data",resource="files"}';
  checkRules(
    [79, 80].map((used) => ({
      interval: '1m',
      input_series: [
        { series: `quorlite_volume_used${labels}`, values: `${used}x40` },
        { series: `quorlite_volume_limit${labels}`, values: '100x40' },
      ],
      promql_expr_test: expectFiring(used === 80 ? 'VolumeFillsUp' : null),
    })),
  );
});

test('the alert for a lost holder needs most nodes, and spares a failover', () => {
  const cases = [
    [['1x40', '1x40', '0x40'], 'VolumeHolderLost'],
    [['1x40', '0x40', '0x40'], null],
    [['0x38 1 1', '0x38 1 1'], null],
  ] as const;
  checkRules(
    cases.map(([nodes, alert]) => ({
      interval: '1m',
      input_series: nodes.map((values, at) => ({
        series: `quorlite_volume_holder_lost{volume="shop",instance="n${at}"}`,
        values,
      })),
      promql_expr_test: expectFiring(alert),
    })),
  );
});

function expectFiring(alert: string | null): readonly object[] {
  const expr = 'count by (alertname) (ALERTS{alertstate="firing"})';
  const samples = alert === null ? [] : [{ labels: `{alertname="Quorlite${alert}"}`, value: 1 }];
  return [{ expr, eval_time: '40m', exp_samples: samples }];
}

function checkRules(tests: readonly object[]): void {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'quorlite-alerts-'));
  const file = join(directory.path, 'cases.yaml');
  const rules = join(ROOT, 'deploy/prometheus/alerts.yaml');
  writeFileSync(file, JSON.stringify({ rule_files: [rules], tests }));
  execFileSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
}
