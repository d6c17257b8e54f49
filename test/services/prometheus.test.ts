// Tier: service

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { Program } from '../cluster/program.ts';
import { needProgram } from './programs.ts';

needProgram('prometheus', 'apt-get install prometheus');

interface Rule {
  readonly name: string;
  readonly health: string;
  readonly state: string;
}

/** Returns the first block of a language that begins with `start` in a page of the manual. */
function blockOf(page: string, language: string, start: string): string {
  const text = readFileSync(join(ROOT, 'docs', page), 'utf8');
  return (
    new RegExp(`\`\`\`${language}\n(${start}.*?)\`\`\``, 's').exec(text)?.[1] ?? assert.fail(page)
  );
}

test("the manual's Prometheus scrapes a node with the manual's users, and alerts", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'quorlite-prometheus-'));
  const cwd = directory.path;
  execFileSync('sh', ['-c', blockOf('reference/deploy.md', 'sh', 'cat > users.json')], { cwd });
  const users = JSON.parse(readFileSync(join(cwd, 'users.json'), 'utf8')) as Record<
    string,
    string
  >[];
  const passwordOf = (name: string): string =>
    users.find(({ username }) => username === name)?.['password'] ?? assert.fail(name);
  const [http = '', peer = '', web = ''] = (await findFreePorts(3)).map((at) => `127.0.0.1:${at}`);
  const args = ['serve', '--http', http, '--peer', peer, '--auth', 'users.json'];
  args.push('--cluster-secret', 'a secret of the test');
  await using node = new Program(args, '', { cwd });
  await node.prints(/serves/);
  await using db = connect({
    nodes: [`http://${http}`],
    user: 'admin',
    password: passwordOf('admin'),
  });
  const out = { url: 'http://127.0.0.1:1/' };
  await db.databases.configure('main', { sinks: { out, brief: { ...out, triesMax: 1 } } });

  const job = blockOf('guide/monitoring.md', 'yaml', 'rule_files').replace(
    /targets: .*/,
    `targets: ['${http}']`,
  );
  const pace = 'global: { scrape_interval: 1s, evaluation_interval: 1s }\n';
  writeFileSync(join(cwd, 'prometheus.yml'), pace + job);
  writeFileSync(join(cwd, 'quorlite-password'), `${passwordOf('prometheus')}\n`);
  copyFileSync(join(ROOT, 'deploy/prometheus/alerts.yaml'), join(cwd, 'alerts.yaml'));
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=tsdb'];
  const server = spawn('prometheus', [...flags, `--web.listen-address=${web}`], {
    cwd,
    stdio: 'ignore',
  });
  await using _ = {
    [Symbol.asyncDispose]: async () => void (server.kill() && (await once(server, 'exit'))),
  };
  const ask = async <Data>(path: string): Promise<Data> => {
    const response = await fetch(`http://${web}/api/v1/${path}`);
    assert.equal(response.status, 200, path);
    return ((await response.json()) as { data: Data }).data;
  };
  const query = async (text: string): Promise<unknown[]> =>
    (await ask<{ result: unknown[] }>(`query?query=${encodeURIComponent(text)}`)).result;
  await until(
    'a scrape',
    async () => (await query('quorlite_sink_lost_total').catch(() => []))[0] ?? null,
  );

  await db.execute('CREATE TABLE t (x)');
  const rules = await until('the alerts of the sinks', async () => {
    const all = (await ask<{ groups: { rules: Rule[] }[] }>('rules')).groups.flatMap(
      (one) => one.rules,
    );
    const stateOf = (name: string): unknown => all.find((rule) => rule.name === name)?.state;
    const isDue =
      stateOf('QuorliteSinkLostChanges') === 'firing' && stateOf('QuorliteSinkFails') === 'pending';
    return isDue ? all : null;
  });
  assert.deepEqual(
    rules.filter(({ health }) => health !== 'ok'),
    [],
  );
  assert.equal(rules.find(({ name }) => name === 'QuorliteNodeDown')?.state, 'inactive');
  const firing = (): Promise<unknown[]> =>
    query(
      'ALERTS{alertname="QuorliteProblem",alertstate="firing",kind=~"sink.*",severity="critical"}',
    );
  await until('the alert of the loss', async () => (await firing())[0] ?? null, 120_000);
  for (const expression of dashboardQueries()) await query(expression);
});

function dashboardQueries(): string[] {
  const dashboard = readFileSync(join(ROOT, 'deploy/grafana/quorlite.json'), 'utf8');
  const expressions = [...dashboard.matchAll(/"expr": (".*")/g)].map(([, one = '']) =>
    String(JSON.parse(one)),
  );
  assert.ok(expressions.length > 10);
  return expressions.map((one) =>
    one.replaceAll('$__rate_interval', '1m').replaceAll(/\$\w+/g, '.*'),
  );
}
