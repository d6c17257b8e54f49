import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

import { ReleaseResults, RESULTS_FILE } from './results.ts';
import { runParts } from './runner.ts';
import { verdictOf } from './verdict.ts';

const QUIET = { jobs: 2, print: () => {}, checkFiles: () => {} };

/** The only input of a part is the file with its name. */
function part(name: string, command: string, more = {}) {
  const inputs = (path: string) => path === name;
  return { name, stage: 'first', command, needs: [], inputs, isAlone: false, ...more };
}

function checkout() {
  return fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
}

function resultsOn(root: string, id: string, files: Record<string, string> = {}) {
  return new ReleaseResults(root, { id, tree: new Map(Object.entries(files)) });
}

test('runParts() repeats only what has failed, or has other inputs', async () => {
  using folder = checkout();
  const runs = `${folder.path}/runs`;
  const a = part('a', `printf a >> '${runs}'`);
  const b = part('b', `printf b >> '${runs}'; grep bb '${runs}'`);
  const runOn = async (commit: string, files: Record<string, string>) => {
    await runParts([a, b], { ...QUIET, jobs: 1, results: resultsOn(folder.path, commit, files) });
    return fs.readFileSync(runs, 'utf8');
  };
  const files = { a: 'old', b: 'old' };
  assert.equal(await runOn('one', files), 'ab');
  assert.equal(await runOn('one', files), 'abb');
  assert.equal(await runOn('two', files), 'abb');
  assert.equal(await runOn('three', { ...files, a: 'new' }), 'abba');
});

test('another machine resumes from the file of results, and installs and builds anew', async () => {
  using one = checkout();
  using other = checkout();
  const runs = `${one.path}/runs`;
  const noted = (name: string, more) => part(name, `echo ${name} >> '${runs}'`, more);
  const install = noted('install', { stage: 'installation' });
  const unused = noted('unused', { stage: 'installation' });
  const build = noted('build', { needs: [install] });
  const early = noted('early', { needs: [build, unused] });
  const late = ['late', 'last'].map((name) => noted(name, { needs: [build] }));
  const runIn = async (root: string, parts) => {
    fs.writeFileSync(runs, '');
    await runParts(parts, { ...QUIET, jobs: 1, results: resultsOn(root, 'one') });
    return fs.readFileSync(runs, 'utf8').trim().replaceAll('\n', ' ');
  };
  assert.equal(await runIn(one.path, [build, early]), 'install build unused early');
  const stored = fs.readFileSync(join(one.path, RESULTS_FILE), 'utf8');
  assert.deepEqual(stored.match(/(?<="part":")\w+/g), ['build', 'early']);

  fs.mkdirSync(dirname(join(other.path, RESULTS_FILE)), { recursive: true });
  fs.writeFileSync(join(other.path, RESULTS_FILE), stored);
  assert.equal(await runIn(other.path, [build, early, ...late]), 'install build late last');
  assert.equal(await runIn(other.path, [build, early, ...late]), '');
});

test('runParts() runs two parts at once, and none beside a part that must be alone', async () => {
  const mostBeside = async (jobs: number): Promise<Record<string, number>> => {
    using folder = checkout();
    const running = new Set<string>();
    const most = {};
    const print = (line: string): void => {
      const [mark, name] = line.split(/[ :]/);
      if (mark === '▶') running.add(name);
      else running.delete(name);
      for (const one of running) most[one] = Math.max(most[one] ?? 0, running.size - 1);
    };
    const parts = ['a', 'b', 'c', 'd', 'e'].map((name) =>
      part(name, 'true', { isAlone: name === 'd' }),
    );
    await runParts(parts, { ...QUIET, jobs, print, results: resultsOn(folder.path, 'one') });
    assert.equal(running.size, 0);
    return most;
  };
  const { c, ...others } = await mostBeside(2);
  assert.deepEqual(others, { a: 1, b: 1, d: 0, e: 0 });
  assert(c <= 1);
  assert.deepEqual(await mostBeside(1), { a: 0, b: 0, c: 0, d: 0, e: 0 });
});

test('the table has the seeds, and counts what has passed whole with its inputs', async () => {
  using folder = checkout();
  const f = part('f', 'echo seeds 1 to 2');
  await runParts([f], { ...QUIET, results: resultsOn(folder.path, 'one', { f: 'old' }) });
  const results = resultsOn(folder.path, 'two', { f: 'new' });
  const b = part('b', 'echo seeds 5 to 6; false | true');
  const parts = [
    part('a', 'echo seeds 3 to 4; echo seeds that broke nothing'),
    b,
    part('c', 'true', { needs: [b] }),
    part('d', 'echo no engine; exit 77'),
    part('e', 'echo ↷ a test was skipped'),
  ];
  await runParts(parts, { ...QUIET, results });
  results.leaveOut(b, { outcome: 'skipped', seconds: 0, note: '' });
  const table = results.table([...parts, f, part('g', 'true', { stage: 'soak' })]);
  assert.deepEqual(table.replaceAll(/ +\d+ s\b/g, '').split('\n'), [
    'a  passed       two  seeds 3 to 4',
    'b  failed       two  seeds 5 to 6; see build/release/b.log',
    'c  skipped      two  it needs b: seeds 5 to 6; see build/release/b.log',
    'd  unavailable  two  no engine',
    'e  unavailable  two  1 of its tests; see build/release/e.log',
    'f  passed       one  its inputs have changed since; seeds 1 to 2',
    'first: 1 of 6 parts have passed for two.',
    '',
    'g  not run',
    'soak: 0 of 1 parts have passed for two.',
  ]);
});

test('if the files change during a part, runParts() records and starts nothing', async () => {
  using folder = checkout();
  const results = resultsOn(folder.path, 'one');
  const [edit, ended, next] = ['edit', 'ended', 'next'].map((name) => join(folder.path, name));
  const parts = [
    part('a', `touch '${edit}'`),
    part('b', `until test -e '${edit}'; do sleep 0.05; done; sleep 0.2; touch '${ended}'`),
    part('c', `touch '${next}'`),
  ];
  const checkFiles = () => assert(!fs.existsSync(edit), 'changed');
  await assert.rejects(runParts(parts, { ...QUIET, results, checkFiles }), /changed/);
  assert.equal(fs.existsSync(join(folder.path, RESULTS_FILE)), false);
  assert.equal(fs.existsSync(ended), fs.existsSync(results.logOf(parts[1]).file));
  assert.equal(fs.existsSync(next), false);
});

test('a release passes without its reports, and names what the machine cannot run', async () => {
  using folder = checkout();
  const results = resultsOn(folder.path, 'one');
  const cgroup = part('cgroup', 'exit 77', { stage: 'installation' });
  const pods = part('services/pods', 'true', { needs: [cgroup] });
  const report = part('report/newest', 'false');
  const broken = part('broken', 'false');
  const dependent = part('dependent', 'true', { needs: [broken] });
  await runParts([pods, report, broken, dependent], { ...QUIET, results });
  assert.deepEqual(verdictOf([pods, report], ['services'], results), {
    hasPassed: true,
    lines: [
      'These reports have not passed, and do not block: report/newest',
      'This machine cannot run these parts. Run them on another: services/pods',
    ],
  });
  assert.equal(verdictOf([pods], ['services/pods'], results).hasPassed, false);
  for (const one of [broken, dependent, part('never-run', 'true')])
    assert.equal(verdictOf([one], [], results).hasPassed, false, one.name);
});
