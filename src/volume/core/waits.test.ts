import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { OpenFile } from './open-files.ts';
import { Waits } from './waits.ts';

/** Takes commits (`c`) and syncs (`s`) of one WAL, and returns those that wait in upper case. */
function waitsIn(calls: string): string {
  const waits = new Waits({ rule: 'fsync', mode: () => 'fsync' });
  const file = { inode: { ino: 2, home: 'scratch' } } as OpenFile;
  return calls.replaceAll(/./g, (letter) => {
    const hasCommit = letter === 'c';
    const call = { kind: hasCommit ? 'wal write' : 'wal sync', file } as const;
    const { mustWait } = waits.onCall(call, { hasCommit, hasChanges: false });
    return mustWait ? letter.toUpperCase() : letter;
  });
}

test('with fsync, a commit waits in place of its sync if each commit has one', () => {
  assert.equal(waitsIn('cscscs'), 'cSCsCs');
});

test('with fsync, no commit waits after a checkpoint and the new header of its WAL', () => {
  assert.equal(waitsIn('cccssccc'), 'cccSSccc');
});

test('with fsync, a checkpoint that follows an unfinished one does not wait', () => {
  assert.equal(waitsIn('cccscs'), 'cccSCs');
});

test('with fsync, a sync waits for the commits after a wrong guess', () => {
  assert.equal(waitsIn('csccs'), 'cSCcS');
});
