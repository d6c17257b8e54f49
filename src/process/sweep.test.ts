// The tests read a made-up /proc, and signal no process.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test, type TestContext } from 'node:test';

import { fakeProc, MARK, type Processes, SCOPE } from './fake-proc.suite.ts';
import { ANCHOR_TAG } from './mark.ts';
import { namesOf } from './processes.ts';
import { Sweep } from './sweep.ts';

/** Returns a sweep from the process `first`, and its signals. A group's name begins with `-`. */
function sweepOf(t: TestContext, processes: Processes, onSignal?: (line: string) => void) {
  const pidOf = fakeProc(t, processes);
  const sent: string[] = [];
  const selfLink = t.mock.method(fs, 'readlinkSync', () => String(process.pid));
  t.mock.method(process, 'kill', (pid: number, signal: string) => {
    const name = Object.keys(processes).find((one) => pidOf(one) === Math.abs(pid));
    const line = `${signal} ${pid < 0 ? '-' : ''}${name}`;
    onSignal?.(line);
    sent.push(line);
    return true;
  });
  const scope = { ...SCOPE, first: pidOf('first') };
  return { sweep: new Sweep(scope), scope, sent, selfLink };
}

function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}

test('kill() first stops all members, also one that starts meanwhile', async (t) => {
  const processes: Processes = { first: {}, late: { state: 'Z' }, bystander: {} };
  const { sweep, sent } = sweepOf(t, processes, () => (processes['late'] = { parent: 'first' }));
  assert.equal((await sweep.kill()).mayRun, false);
  assert.deepEqual(sent, ['SIGSTOP first', 'SIGSTOP late', 'SIGKILL first', 'SIGKILL late']);
});

test("kill() reports that another user's process may run, until that is killed", async (t) => {
  const processes: Processes = { first: {} };
  const { sweep } = sweepOf(t, processes, () => assert.fail(failure('EPERM')));
  assert.equal((await sweep.kill()).mayRun, true);
  processes['first'] = { isKilled: true };
  assert.equal((await sweep.kill()).mayRun, false);
});

test("kill() spares Podman's monitor and its cleanup, but only for a while", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const { sweep, sent } = sweepOf(t, {
    first: {},
    conmon: { mark: MARK, session: 'conmon' },
    cleanup: { session: 'conmon' },
    app: { parent: 'conmon', session: 'app' },
  });
  await sweep.kill();
  assert.deepEqual(
    [...new Set(sent)],
    ['SIGSTOP first', 'SIGSTOP app', 'SIGKILL first', 'SIGKILL app'],
  );
  nowMs = 15_000;
  await sweep.kill();
  assert.deepEqual(sent.slice(-3), ['SIGKILL conmon', 'SIGKILL cleanup', 'SIGKILL app']);
});

test("signalAll() asks only a container's first process, and resume() wakes all", async (t) => {
  const { sweep, sent } = sweepOf(t, {
    first: {},
    entry: { parent: 'first', hasOwnPids: true },
    worker: { parent: 'entry', hasOwnPids: true },
    bystander: {},
  });
  await sweep.signalAll('SIGTERM');
  assert.deepEqual(sent.splice(0), ['SIGTERM first', 'SIGTERM entry']);
  await sweep.resume();
  assert.deepEqual(sent, ['SIGCONT first', 'SIGCONT entry', 'SIGCONT worker']);
});

test('signalFirst() sends only SIGINT to the group, if there is one', async (t) => {
  let hasGroup = true;
  const { sweep, sent } = sweepOf(t, { first: {}, child: { parent: 'first' } }, (line) => {
    if (!hasGroup && line.endsWith('-first')) throw failure('ESRCH');
  });
  await sweep.signalFirst('SIGTERM');
  await sweep.signalFirst('SIGINT');
  hasGroup = false;
  await sweep.signalFirst('SIGINT');
  assert.deepEqual(sent, ['SIGTERM first', 'SIGINT -first', 'SIGINT first']);
});

test('kill() finds the child that the first process has left behind at its signal', async (t) => {
  const processes: Processes = { first: {}, child: { parent: 'first' } };
  const { sweep, sent } = sweepOf(t, processes);
  await sweep.signalFirst('SIGTERM');
  processes['first'] = { state: 'Z' };
  processes['child'] = { parent: 'init' };
  await sweep.kill();
  assert.deepEqual(sent, ['SIGTERM first', 'SIGSTOP child', 'SIGKILL child']);
});

test('kill() signals only the group if /proc has the ids of another PID namespace', async (t) => {
  const { scope, sent, selfLink } = sweepOf(t, { first: {}, marked: { mark: MARK } });
  selfLink.mock.mockImplementation(() => String(process.pid + 1));
  await new Sweep(scope).kill();
  const delivered = sent.filter((line) => line.startsWith('SIG'));
  assert.deepEqual(delivered, ['SIGSTOP -first', 'SIGKILL -first']);
});

test('kill() ends an anchor only when no member is left', async (t) => {
  const processes: Processes = { first: {}, anchor: { mark: MARK, tag: ANCHOR_TAG } };
  const { sweep, sent } = sweepOf(t, processes);
  await sweep.kill();
  assert.deepEqual(sent.splice(0), ['SIGSTOP first', 'SIGKILL first']);
  processes['first'] = { state: 'Z' };
  await sweep.kill();
  assert.deepEqual(sent, ['SIGKILL anchor']);
});

test('takeDetached() names each process once that was never below the first', async (t) => {
  const processes: Processes = { first: {}, child: { parent: 'first' }, tmux: { mark: MARK } };
  const { sweep } = sweepOf(t, processes);
  await sweep.signalFirst('SIGTERM');
  processes['child'] = { parent: 'init' };
  await sweep.signalAll('SIGTERM');
  assert.match(namesOf(sweep.takeDetached()), /^\d+ \(tmux\)$/);
  await sweep.kill();
  assert.deepEqual(sweep.takeDetached(), []);
});

test('namesOf() only counts the processes beyond its limit', () => {
  const many = Array.from({ length: 103 }, (_, pid) => ({ pid, name: 'a' }));
  assert.match(namesOf(many), / 99 \(a\), and 3 more$/);
});
