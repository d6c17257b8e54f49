// Tier: long

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { readConfigFile } from '../../src/cli/options/file.ts';
import { type OptionSources, resolveOptions, variableName } from '../../src/cli/options/table.ts';
import { runOptions } from '../../src/cli/run-command/options.ts';
import { serveOptions } from '../../src/cli/serve/options.ts';
import { FLAGS, settingsOf } from '../../src/cli/serve/serve.ts';
import { checkSettings } from '../../src/node/check.ts';
import { address, Site } from '../releases/site.ts';

const ROOT = join(import.meta.dirname, '../..');
const envPrefix = 'QUORLITE_';
const skip = spawnSync('systemd-analyze', ['--version']).status !== 0 && 'needs systemd-analyze';

function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** Returns the two capture groups of each match of `pattern` in `text`. */
function pairsOf(text: string, pattern: RegExp): (readonly [string, string])[] {
  return [...text.matchAll(pattern)].map(([, name = '', value = '']) => [name, value]);
}

/** Asserts that a node accepts these options, and that they describe three nodes. */
function assertAccepted(
  variables: readonly (readonly [string, string])[],
  file: OptionSources['file'] = null,
  table: typeof serveOptions = serveOptions,
): void {
  const known = new Set(Object.keys(table).map((name) => variableName(envPrefix, name)));
  for (const [name] of variables) assert(known.has(name), name);
  const env = Object.fromEntries(variables);
  const options = resolveOptions(table, {
    flags: { clusterSecret: 's' },
    env,
    envPrefix,
    file,
  });
  checkSettings(settingsOf(options, silentLogger), FLAGS);
  assert.equal(options.bootstrapExpect, 3);
}

test('systemd-analyze verify accepts the units without a warning', { skip }, () => {
  const units = ['systemd/quorlite', 'run/quorlite-run', 'run/quorlite-container'];
  const args = ['verify', ...units.map((unit) => join(ROOT, `deploy/${unit}.service`))];
  const { status, stderr } = spawnSync('systemd-analyze', args, { encoding: 'utf8' });
  assert.equal(status, 0, stderr);
  // systemd only warns about unknown keys, so check its output. Ignore warnings about other units.
  assert.doesNotMatch(stderr, /quorlite/);
});

test('serve accepts the configuration file of the systemd unit', () => {
  assertAccepted([], readConfigFile(join(ROOT, 'deploy/systemd/quorlite.toml')));
});

test('serve accepts the environment variables in the Docker Compose file', () => {
  assertAccepted(pairsOf(read('deploy/docker/compose.yaml'), /^ +(QUORLITE_\w+): '?(.*?)'?$/gm));
});

test('serve accepts the arguments of the StatefulSet', () => {
  const text = read('deploy/kubernetes/quorlite.yaml').replaceAll(/\$\(\w+\)/g, 'name');
  const flags = pairsOf(text, /- --([\w-]+)=(.*)/g);
  assertAccepted(flags.map(([name, value]) => [variableName(envPrefix, name), value]));
});

test('run accepts the options in deploy/run', () => {
  const image = pairsOf(read('deploy/run/Dockerfile'), /^ENV (\w+)=(.*)/gm);
  const compose = read('deploy/run/compose.yaml');
  const pod = read('deploy/run/kubernetes.yaml').replaceAll(/\$\(\w+\)/g, 'name');
  assertAccepted([], readConfigFile(join(ROOT, 'deploy/run/quorlite.toml')), runOptions);
  for (const own of [
    pairsOf(compose, /^ +(QUORLITE_\w+): '?(.*?)'?$/gm),
    pairsOf(pod, /name: (QUORLITE_\w+), value: '(.*)'/g),
  ])
    assertAccepted([...image, ...own], null, runOptions);
  const [ofCompose, ofPod] = [compose, pod].map((text) => /add: (\[SYS_ADMIN.*)/.exec(text)?.[1]);
  assert.equal(ofPod, ofCompose);
});

test('a pod accepts each name by which Kubernetes resolves it', async () => {
  const text = read('deploy/kubernetes/quorlite.yaml')
    .replaceAll('$(POD)', 'quorlite-0')
    .replaceAll('$(NAMESPACE)', 'shop');
  const allowed = [...text.matchAll(/- (--http-allow-host=.*)/g)].map(([, flag = '']) => flag);
  await using site = await Site.create();
  site.start(['serve', '--http', address(1), '--peer', address(2), ...allowed]);
  await site.ready(1);
  const statusOf = async (host: string): Promise<unknown> => {
    const request = get(`${site.url(1)}/readyz`, { headers: { host: `${host}:4001` } });
    const [response] = await once(request, 'response');
    return response.resume().statusCode;
  };
  for (const service of ['quorlite', 'quorlite-nodes', 'quorlite-0.quorlite-nodes']) {
    for (const domain of ['', '.shop', '.shop.svc', '.shop.svc.cluster.local'])
      assert.equal(await statusOf(service + domain), 200, service + domain);
  }
  assert.equal(await statusOf('quorlite.example'), 421);
});

test('each alert links to its own page of the runbook, and each page has an alert', () => {
  const rules = read('deploy/prometheus/alerts.yaml').split('- alert: ').slice(1);
  const pages = rules.map((rule) => {
    const [name = ''] = rule.split('\n');
    const page = `docs/runbook/${name}.md`;
    assert(rule.includes(`runbook: ${page}\n`), name);
    assert.match(read(page), new RegExp(`^# ${name}\n.*\n## Check\n.*\n## Fix\n`, 's'));
    const severity = /severity: .*/
      .exec(rule)?.[0]
      .match(/critical|warning/g)
      ?.join(' or ');
    assert(read('docs/runbook/README.md').includes(`(${name}.md) | ${severity} |`), name);
    return `${name}.md`;
  });
  assert.deepEqual(readdirSync(join(ROOT, 'docs/runbook')).sort(), [...pages, 'README.md'].sort());
});
