import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { VERSION } from '../../src/base/pure/version.ts';
import { listFiles } from '../files.ts';
import { ROOT } from '../root.ts';
import { listTests } from '../testing/tiers.ts';
import { chooseParts } from './choice.ts';
import { keyOf } from './inputs.ts';
import { STAGES } from './part.ts';
import { releaseParts } from './parts.ts';
import { repeatingTests } from './repeated.ts';
import { firstSeedOf } from './soak.ts';

const tests = listTests('');
const parts = releaseParts(tests);
const checks = parts.filter(({ name }) => !name.startsWith('install/'));

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const partsOf = (...only: string[]) => chooseParts(parts, { only, skip: [] });
const namesOf = (some): string[] => some.map(({ name }) => name);
const groupsOf = (some): string[] => [...new Set(namesOf(some).map((name) => name.split('/')[0]))];
const filesOf = (some): string[] =>
  some.flatMap(({ command }) => /npm test -- --ci (\S+)/.exec(command)?.[1] ?? []).toSorted();

test('each check is in exactly one stage', () => {
  assert.deepEqual(namesOf(STAGES.flatMap((stage) => partsOf(stage))), namesOf(checks));
  assert.deepEqual(groupsOf(partsOf('first')), ['packages', 'bugs', 'services']);
  assert.deepEqual(groupsOf(partsOf('second')), ['platforms', 'kubernetes', 'version']);
});

test('each test of a service runs in one part, and no test of CI runs as it does there', () => {
  const services = tests.filter(({ tier }) => tier === 'service').map(({ path }) => path);
  const once = checks.filter(({ name }) => !name.startsWith('repeated/'));
  assert.deepEqual(filesOf(once), services);
  for (const { command } of partsOf('repeated')) assert.match(command, /^SOAK=1 /);
});

test('the soak reaches each file that has repetitions', () => {
  const repeated = filesOf(partsOf('repeated'));
  const files = ['test', 'sim', 'src'].flatMap((folder) => listFiles(ROOT, folder));
  const callers = files.filter(
    (path) => path.endsWith('.ts') && /[^n] repetitions\(/.test(read(path)),
  );
  assert(callers.includes('test/services/faults.ts'));
  for (const caller of callers) {
    const withOneCall = (path: string): string =>
      path === caller ? read(path) : read(path).replaceAll('repetitions(', '(');
    const isReached = repeated.includes(caller) || repeatingTests(repeated, withOneCall).length > 0;
    assert(isReached, `No test file imports ${caller}`);
  }
});

test('each part has its own name and a valid script, and comes after what it needs', () => {
  const earlier = new Set<string>();
  for (const { name, needs } of parts) {
    assert(!earlier.has(name) && earlier.isSupersetOf(new Set(namesOf(needs))), name);
    assert(
      needs.every(({ isAlone }) => isAlone),
      name,
    );
    earlier.add(name);
  }
  const input = parts.map(({ command }) => command).join('\n');
  assert.equal(spawnSync('bash', ['-n'], { input }).status, 0);
});

test('a service runs alone if its file says so, or if it starts Kubernetes', () => {
  const isAlone = (name: string): boolean => partsOf(name)[0].isAlone;
  for (const name of ['services/binary', 'repeated/services/archive', 'kubernetes/trial'])
    assert.equal(isAlone(name), true, name);
  for (const name of ['services/nats', 'kubernetes/helm']) assert.equal(isAlone(name), false, name);
});

test('chooseParts() takes stages, groups and parts', () => {
  const chosen = chooseParts(parts, { only: ['power', 'first'], skip: ['services', 'packages'] });
  assert.deepEqual(namesOf(chosen), ['bugs/core', 'power']);
  assert.throws(() => partsOf('bug'), /There is no part bug\./);
});

test('the workflows run each check once', () => {
  const lists = [
    ...read('.github/workflows/parts.yml').matchAll(/ parts: (.+) \}/g),
    ...read('.github/workflows/release.yml').matchAll(/npm run release -- (.+)/g),
  ];
  const chosen = lists.flatMap(([, words]) => {
    const [only, ...skip] = words.split(' --skip ');
    return chooseParts(parts, { only: only.split(' '), skip });
  });
  assert.deepEqual(namesOf(chosen).toSorted(), namesOf(checks).toSorted());
});

/** Returns the parts whose results end when a file changes. */
function voidedBy(path: string): string[] {
  const keyWith = (part, content) => keyOf(part, new Map([[path, content]]));
  return namesOf(parts.filter((part) => keyWith(part, 'a') !== keyWith(part, 'b')));
}

test('a change voids the results that depend on it, and no long part besides', () => {
  for (const path of ['src/index.ts', 'package-lock.json'])
    assert.equal(voidedBy(path).length, parts.length);
  assert.deepEqual(voidedBy('CHANGELOG.md'), namesOf(partsOf('packages', 'version')));
  const byPage = voidedBy('docs/guide/kubernetes.md').join();
  for (const name of ['services/guides', 'services/prometheus', 'kubernetes/guide'])
    assert(byPage.includes(name), name);
  assert.doesNotMatch(byPage, /power|seeds\/|long-run|services\/nats/);
  const byTest = voidedBy('test/services/nats.test.ts').filter((name) => name.startsWith('serv'));
  assert.deepEqual(byTest, ['services/nats']);
  const byHelper = voidedBy('test/services/containers/cluster.ts');
  assert(byHelper.includes('services/containers/compose') && !byHelper.includes('services/nats'));
});

test('the soak begins with a seed of this version for each story, and then draws', () => {
  const seed = firstSeedOf(VERSION);
  const soak = partsOf('soak');
  const stories = partsOf('seeds/stories');
  assert.deepEqual(soak.slice(0, stories.length), stories);
  for (const [at, { command }] of stories.entries())
    assert(command.endsWith(`--seeds 1 --from ${seed} --shard ${at + 1}/${stories.length}`));
  assert(partsOf('seeds/draws')[0].command.startsWith(`from=${seed + 1}\n`));
});

test('each version has its own seeds, and only a report takes them from the clock', () => {
  const versions = ['0.9.0', '0.9.1', '0.10.0', '1.0.0-rc.1'];
  assert.deepEqual(versions.map(firstSeedOf), [10_000_000, 10_010_000, 11_000_000, 101_000_000]);
  for (const { name, command } of partsOf('seeds', 'long-run', 'report/seeds')) {
    assert.match(command, /^echo ['"]seeds /m, name);
    assert.equal(/date \+%s|--seconds/.test(command), name.startsWith('report/'), name);
  }
});

test('a long run leaves 20 minutes of its two hours for its start and its checks', () => {
  for (const { name, command } of partsOf('long-run', 'ageing')) {
    const [, count, unit] = /--duration (\d+)([mh])/.exec(command) ?? assert.fail(name);
    assert(Number(count) * (unit === 'h' ? 60 : 1) <= 100, name);
  }
});
