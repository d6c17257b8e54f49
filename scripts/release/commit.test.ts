import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { test } from 'node:test';

import { CheckedCommit } from './commit.ts';
import { RESULTS_FILE } from './results.ts';

const COMMIT = `git add .
  git -c user.name=test -c user.email=test@example.com commit --no-gpg-sign -qm.`;

/** In a Git hook, these variables would lead every command to the real repository. */
for (const name of Object.keys(process.env))
  if (name.startsWith('GIT_')) Reflect.deleteProperty(process.env, name);

test('the file of results can change and be committed during a run, and no other file', () => {
  using clone = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-release-`);
  const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd: clone.path });
  sh(`git -c init.defaultBranch=main init; mkdir -p ${dirname(RESULTS_FILE)}; echo 1 > code`);
  sh(COMMIT);
  const commit = new CheckedCommit(clone.path);
  assert.deepEqual([...commit.tree.keys()], ['code']);
  for (const step of [`echo 1 > ${RESULTS_FILE}`, COMMIT, `echo 2 > ${RESULTS_FILE}`, COMMIT]) {
    sh(step);
    commit.checkFiles();
    assert.deepEqual(new CheckedCommit(clone.path).tree, commit.tree);
  }

  sh('touch added');
  assert.throws(() => commit.checkFiles(), /differ.*\nadded$/);
  sh('rm added; echo 2 > code');
  assert.throws(() => commit.checkFiles(), /differ.*\ncode$/);
  sh(COMMIT);
  assert.throws(() => commit.checkFiles(), /differ.*\ncode$/);
});
