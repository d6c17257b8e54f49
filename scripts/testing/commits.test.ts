// Tier: long

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { changedPaths, pathsOfCommits } from './commits.ts';

const HISTORY = `git init -q; git config user.name test; git config user.email test@example.com
  commit() { git add -A; GIT_COMMITTER_DATE="2020-01-01T$1:00:00Z" git commit -qm.; }
  for name in old edited moved; do echo $name > $name; done; commit 01
  touch recent; commit 10
  mv moved there; commit 12
  echo more >> edited`;

test('changedPaths() spans all commits since the base, or else those of the last hours', () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/quorlite-commits-`);
  execFileSync('sh', ['-ec', HISTORY], { cwd: folder.path, env: { PATH: process.env['PATH'] } });
  const since = (base: string | null) => changedPaths(folder.path, base).sort().join(' ');
  assert.equal(since('HEAD~1'), 'edited moved there');
  assert.equal(since(null), 'edited moved recent there');
  assert.equal(since('0'.repeat(40)), 'edited moved recent there');
});

test('pathsOfCommits() gives a renamed file its present name in earlier commits', () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/quorlite-commits-`);
  execFileSync('sh', ['-ec', HISTORY], { cwd: folder.path, env: { PATH: process.env['PATH'] } });
  assert.deepEqual(pathsOfCommits(folder.path), [
    ['there'],
    ['recent'],
    ['edited', 'there', 'old'],
  ]);
});
