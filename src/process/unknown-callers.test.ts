import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test, type TestContext } from 'node:test';

import { fakeProc, type Processes, SCOPE } from './fake-proc.suite.ts';
import { UnknownCallers, unknownCallersFile } from './unknown-callers.ts';

const WAITING = { wchan: 'request_wait_answer' };

function callersOf(t: TestContext, processes: Processes, areExpected = true): UnknownCallers {
  using scratch = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-callers-`);
  if (areExpected) fs.writeFileSync(unknownCallersFile(scratch.path), '');
  fakeProc(t, processes);
  return new UnknownCallers({ ...SCOPE, volumes: [{ path: '/srv/data', scratch: scratch.path }] });
}

test('mayWait() holds while a caller waits, until that is killed', (t) => {
  const processes: Processes = { caller: WAITING, fileSystem: { wchan: 'fuse_dev_do_read' } };
  const callers = callersOf(t, processes);
  assert.equal(callers.mayWait(), true);
  processes['caller'] = { wchan: '__fuse_simple_request' };
  assert.equal(callers.mayWait(), true);
  processes['caller'] = { ...WAITING, isKilled: true };
  assert.equal(callers.mayWait(), false);
});

test('mayWait() ignores the calls on another mount, which return', (t) => {
  const processes: Processes = { early: WAITING, late: {} };
  const callers = callersOf(t, processes);
  assert.equal(callers.mayWait(), true);
  processes['early'] = {};
  processes['late'] = WAITING;
  assert.equal(callers.mayWait(), false);
});

test('mayWait() is false for a volume whose users are all known', (t) => {
  assert.equal(callersOf(t, { caller: WAITING }, false).mayWait(), false);
});
