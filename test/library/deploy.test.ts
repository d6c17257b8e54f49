// Tier: long

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';

import { FORWARDS } from '../../scripts/moved-pages.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { PROBLEMS } from '../../src/base/pure/problems/table.ts';
import { listPages } from '../../src/cli/help/manual.ts';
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

test('each alert links to its own section of the runbook, which lists its severity', () => {
  const index = read('docs/runbook/README.md').split('\n');
  const rules = read('deploy/prometheus/alerts.yaml').split('- alert: ').slice(1);
  const linked = rules.map((rule) => {
    const [name = ''] = rule.split('\n');
    const [, page = '', anchor] = /runbook: docs\/runbook\/(.*)#(.*)/.exec(rule) ?? [];
    assert.equal(anchor, name.toLowerCase());
    // `quorlite help ALERT` finds the section through this line of scripts/moved-pages.txt.
    assert.equal(FORWARDS.get(`docs/runbook/${name}.md`), `${page}#${anchor}`);
    const link = `[${name}](${page}#${anchor})`;
    const [, , critical, warning] = index.find((row) => row.includes(link))?.split('|') ?? [];
    const severity = /severity: .*/.exec(rule)?.[0] ?? assert.fail(name);
    assert.equal(critical?.includes(link), severity.includes('critical'), name);
    assert.equal(warning?.includes(link), severity.includes('warning'), name);
    return `${page} ## ${name}`;
  });
  const sections = readdirSync(join(ROOT, 'docs/runbook')).flatMap((page) => {
    const headings = read(`docs/runbook/${page}`).match(/^## Quorlite.*/gm) ?? [];
    return headings.map((heading) => `${page} ${heading}`);
  });
  assert.deepEqual(sections.toSorted(), linked.toSorted());
});

test('each kind of problem names a page that has not moved', () => {
  const named = Object.values(PROBLEMS).flatMap(({ page }) => page ?? []);
  assert.deepEqual([...new Set(named).difference(new Set(listPages()))], []);
});
