import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { ReleaseResults } from './results.ts';
import { runParts } from './runner.ts';
import { verdictOf } from './verdict.ts';

const QUIET = { print: () => {}, checkFiles: () => {} };

test('runParts() repeats only what has failed, or has other inputs', async () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
  const runs = `${folder.path}/runs`;
  const parts = [
    { name: 'a', command: `printf a >> '${runs}'`, needs: [] },
    { name: 'b', command: `printf b >> '${runs}'; grep bb '${runs}'`, needs: [] },
    { name: 'c', command: `printf c >> '${runs}'`, needs: ['b'] },
  ];
  const runOn = async (commit: string, keys: Record<string, string>) => {
    await runParts(parts, {
      ...QUIET,
      results: new ReleaseResults(folder.path, commit, (name) => keys[name]),
    });
    return fs.readFileSync(runs, 'utf8');
  };
  const keys = { a: 'old', b: 'old', c: 'old' };
  assert.equal(await runOn('one', keys), 'ab');
  assert.equal(await runOn('one', keys), 'abbc');
  assert.equal(await runOn('two', keys), 'abbc');
  assert.equal(await runOn('three', { ...keys, b: 'new' }), 'abbcb');
});

test('the table counts only what has passed whole with its present inputs', async () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
  new ReleaseResults(folder.path, 'one', () => 'one').record('f', {
    outcome: 'passed',
    seconds: 1,
    note: '',
  });
  const results = new ReleaseResults(folder.path, 'two', () => 'two');
  const parts = [
    { name: 'a', command: 'true', needs: [] },
    { name: 'b', command: 'false | true', needs: [] },
    { name: 'c', command: 'true', needs: ['b'] },
    { name: 'd', command: 'echo no engine; exit 77', needs: [] },
    { name: 'e', command: 'echo ↷ a test was skipped', needs: [] },
  ];
  await runParts(parts, { ...QUIET, results });
  results.leaveOut('b', 'skipped', 'by --skip');
  const table = results.table(['a', 'b', 'c', 'd', 'e', 'f', 'g']);
  assert.deepEqual(table.replaceAll(/ +\d+ s\b|(?<=see ).*\//g, '').split('\n'), [
    'a  passed       two',
    'b  failed       two  see b.log',
    'c  skipped      two  it needs b',
    'd  unavailable  two  no engine',
    'e  unavailable  two  1 of its tests; see e.log',
    'f  passed       one  its inputs have changed since',
    'g  not run',
    '',
    '1 of 7 parts have passed for two.',
  ]);
});

test('runParts() records nothing if the files change during a part', async () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
  const results = new ReleaseResults(folder.path, 'one', () => 'one');
  const parts = [{ name: 'a', command: `touch '${folder.path}/edit'`, needs: [] }];
  const checkFiles = () => assert(!fs.existsSync(`${folder.path}/edit`), 'changed');
  await assert.rejects(runParts(parts, { ...QUIET, results, checkFiles }), /changed/);
  assert.equal(results.hasPassed('a'), false);
});

test('a release passes without its reports, and names what the machine cannot run', async () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
  const results = new ReleaseResults(folder.path, 'one', () => 'one');
  const parts = [
    { name: 'cgroup', command: 'exit 77', needs: [] },
    { name: 'services/pods', command: 'true', needs: ['cgroup'] },
    { name: 'report/newest', command: 'false', needs: [] },
    { name: 'broken', command: 'false', needs: [] },
    { name: 'dependent', command: 'true', needs: ['broken'] },
  ];
  await runParts(parts, { ...QUIET, results });
  assert.deepEqual(verdictOf(['cgroup', 'services/pods', 'report/newest'], ['services'], results), {
    hasPassed: true,
    lines: [
      'These reports have not passed, and do not block: report/newest',
      'This machine cannot run these parts. Run them on another: cgroup services/pods',
    ],
  });
  assert.equal(verdictOf(['services/pods'], ['services/pods'], results).hasPassed, false);
  for (const name of ['broken', 'dependent', 'never-run'])
    assert.equal(verdictOf([name], [], results).hasPassed, false, name);
});
