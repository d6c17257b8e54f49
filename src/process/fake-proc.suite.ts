/** A made-up /proc, for the tests of the choice of processes. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import type { TestContext } from 'node:test';

import type { InstanceScope } from './members.ts';

export const NODE = '7111111111';
export const MARK: string = `${NODE}000000001`;
export const OTHER_MARK: string = `${NODE}000000002`;
export const SCOPE: InstanceScope = { mark: MARK, first: null, namespace: null, volumes: [] };

export const VOLUME: string = `- fuse.quorlite quorlite:data:${MARK} rw`;
export const DISK = '- ext4 /dev/sda1 rw';
export const MACHINE: string[] = [`1 0 8:1 / / rw ${DISK}`, `2 1 0:50 / /srv/data rw ${VOLUME}`];

/** A process names its parent and its session's leader. `self` is the one that searches. */
const ORDINARY = {
  parent: 'init',
  session: 'init',
  state: 'S',
  threads: 1,
  mark: 'unlimited',
  tag: 0,
  uid: 0,
  uts: 'uts:[1]',
  time: 'time:[1]',
  mounts: MACHINE as readonly string[],
  hasOwnPids: false,
  isKilled: false,
  wchan: 'do_epoll_wait',
};

export type Processes = Record<string, Partial<typeof ORDINARY>>;

/** Linux gives no process a higher id, so a made-up one cannot be signalled by mistake. */
const PID_MAX = 2 ** 22;

/** Replaces /proc for one test. Later changes of a process show there. */
export function fakeProc(t: TestContext, processes: Processes): (name: string) => number {
  const names = [...new Set(['init', 'self', ...Object.keys(processes)])];
  const pidOf = (name: string) =>
    ({ init: 1, self: process.pid })[name] ?? PID_MAX + names.indexOf(name);
  const read = (path: string): string => {
    const [, id, file] = /^\/proc\/(\w+)\/(.*)/.exec(path) ?? [];
    const name = names.find((one) => one === id || pidOf(one) === Number(id)) ?? assert.fail(path);
    const one = { ...ORDINARY, ...processes[name] };
    if (file === 'limits')
      return (
        `Max file locks            ${one.mark}  unlimited  locks\n` +
        `Max resident set ${one.tag * 1024} unlimited bytes\n`
      );
    if (file === 'mountinfo') return one.mounts.join('\n');
    if (file === 'ns/uts') return one.uts;
    if (file === 'ns/time') return one.time;
    // The descriptor of a process's time namespace has the number of that process.
    if (file?.startsWith('fd/') === true) return read(`/proc/${file.slice(3)}/ns/time`);
    if (file === 'ns/user') return `user:[${id}]`;
    if (file === `task/${id}/wchan`) return one.wchan;
    return (
      `Name:\t${name}\nState:\t${one.state}\nPPid:\t${name === 'init' ? 0 : pidOf(one.parent)}\n` +
      `NSpid:\t${id}${one.hasOwnPids ? '\t1' : ''}\nNSsid:\t${pidOf(one.session)}\n` +
      `Uid:\t${one.uid}\t0\t0\t0\n` +
      `Threads:\t${one.threads}\nShdPnd:\t0000000000000${one.isKilled ? 1 : 0}00\n`
    );
  };
  fakeDescriptors(t, read);
  const { closeSync, readdirSync, readFileSync } = fs;
  t.mock.method(fs, 'open', (path: string, _flags: string, done: (...result: unknown[]) => void) =>
    done(null, Number(path.split('/')[2])),
  );
  t.mock.method(fs, 'closeSync', (one: number) => one > PID_MAX || closeSync(one));
  t.mock.method(fs, 'readdirSync', (path: string, options: null) => {
    if (path === '/proc') return names.map((name) => String(pidOf(name)));
    const [, thread] = /^\/proc\/(\d+)\/task$/.exec(path) ?? [];
    return thread === undefined ? readdirSync(path, options) : [thread];
  });
  t.mock.method(fs, 'readFileSync', (path: fs.PathLike, options: null) =>
    String(path).startsWith('/proc/') ? read(String(path)) : readFileSync(path, options),
  );
  t.mock.method(fs.promises, 'readlink', (path: string) => Promise.resolve(read(path)));
  return pidOf;
}

function fakeDescriptors(t: TestContext, read: (path: string) => string): void {
  const { openSync, readSync } = fs;
  const texts: string[] = [];
  t.mock.method(fs, 'openSync', (...args: Parameters<typeof openSync>) => {
    const path = String(args[0]);
    return path.startsWith('/proc/') ? PID_MAX + texts.push(read(path)) : openSync(...args);
  });
  t.mock.method(fs, 'readSync', (descriptor: number, buffer: Buffer, ...rest: []) =>
    descriptor > PID_MAX
      ? buffer.write(String(texts[descriptor - PID_MAX - 1]))
      : readSync(descriptor, buffer, ...rest),
  );
}
