import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { ReleaseResults } from './results.ts';
import { runParts } from './runner.ts';

const QUIET = { print: () => {}, checkFiles: () => {} };

test('runParts() resumes on the same commit, and starts anew on another', async () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
  const runs = `${folder.path}/runs`;
  const parts = [
    { name: 'a', command: `printf a >> '${runs}'`, needs: [] },
    { name: 'b', command: `printf b >> '${runs}'; grep bb '${runs}'`, needs: [] },
    { name: 'c', command: `printf c >> '${runs}'`, needs: ['b'] },
  ];
  const runOn = async (commit: string) => {
    await runParts(parts, { ...QUIET, results: new ReleaseResults(folder.path, commit) });
    return fs.readFileSync(runs, 'utf8');
  };
  assert.equal(await runOn('one'), 'ab');
  assert.equal(await runOn('one'), 'abbc');
  assert.equal(await runOn('one'), 'abbc');
  assert.equal(await runOn('two'), 'abbcabc');
});

test('the table counts only what has passed whole on this commit', async () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
  new ReleaseResults(folder.path, 'one').record('f', { outcome: 'passed', seconds: 1, note: '' });
  const results = new ReleaseResults(folder.path, 'two');
  const parts = [
    { name: 'a', command: 'true', needs: [] },
    { name: 'b', command: 'false | true', needs: [] },
    { name: 'c', command: 'true', needs: ['b'] },
    { name: 'd', command: 'echo no engine; exit 77', needs: [] },
    { name: 'e', command: 'echo ↷ a test was skipped', needs: [] },
  ];
  await runParts(parts, { ...QUIET, results });
  results.skip('b', 'by --skip');
  const table = results.table(['a', 'b', 'c', 'd', 'e', 'f', 'g']);
  assert.deepEqual(table.replaceAll(/ +\d+ s\b|(?<=see ).*\//g, '').split('\n'), [
    'a  passed   two',
    'b  failed   two  see b.log',
    'c  skipped  two  it needs b',
    'd  skipped  two  no engine',
    'e  skipped  two  1 of its tests; see e.log',
    'f  passed   one  another commit',
    'g  not run',
    '',
    '1 of 7 parts have passed on two.',
  ]);
});

test('runParts() records nothing if the files change during a part', async () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
  const results = new ReleaseResults(folder.path, 'one');
  const parts = [{ name: 'a', command: `touch '${folder.path}/edit'`, needs: [] }];
  const checkFiles = () => assert(!fs.existsSync(`${folder.path}/edit`), 'changed');
  await assert.rejects(runParts(parts, { ...QUIET, results, checkFiles }), /changed/);
  assert.equal(results.hasPassed('a'), false);
});
