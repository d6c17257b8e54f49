/**
 * `su` and `runuser` reset a process's mark, and sandboxes leave its UTS namespace. So root gives
 * each command and each job a time namespace, whose clocks are the machine's.
 *
 * An *anchor* is an idle process in that namespace, with the command's mark and a tag of its own.
 * It tells every sweeper whose namespace that is, without a record that could be outdated. Linux
 * reuses the name of a namespace, but not while the anchor lives.
 */

import { spawn } from 'node:child_process';
import fs from 'node:fs';
import type { Socket } from 'node:net';
import { promisify } from 'node:util';

import { findSystemProgram, SYSTEM_ENVIRONMENT } from '../base/system/system-programs.ts';
import { entering } from './entrance.ts';
import { ANCHOR_TAG, markIn, tagIn } from './mark.ts';
import { hasProcessTable, type ProcessStatus, readProcess, statusOf } from './processes.ts';
import { unlessStuck } from './stuck.ts';

/** A running anchor. The sweeper of its mark kills it last. */
export interface Anchor {
  readonly pid: number;
  /** The words that enter its namespace. */
  readonly entry: readonly string[];
  readonly kill: () => void;
}

/** The anchor becomes `sleep` when the process that has started it ends. */
const SCRIPT = 'echo; read -r _; exec sleep 2147483647';

/** The kernel's PROC_TIME_INIT_INO. */
const MACHINE_NAMESPACE = 'time:[4026531834]';

/** Resolves with null without root, Linux 5.6 or util-linux 2.36, or if the system refuses. */
export async function startAnchor(mark: string): Promise<Anchor | null> {
  if (process.geteuid?.() !== 0 || !hasProcessTable()) return null;
  const nsenter = findSystemProgram('nsenter');
  if (nsenter === null) return null;
  // On older kernels, `unshare` alone moves only the children of a process.
  const namespaces = [nsenter, '--time=/proc/self/ns/time_for_children', '--'];
  const idle = ['/bin/sh', '-c', SCRIPT, 'anchor'];
  const words = entering({ mark, namespaces, directory: null }, idle, {
    awaitsWatchdog: false,
    tag: ANCHOR_TAG,
  });
  const child = spawn('unshare', ['--time', ...words], {
    cwd: '/',
    detached: true,
    env: SYSTEM_ENVIRONMENT,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  const { pid } = child;
  const isReady = await new Promise<boolean>((resolve) => {
    for (const event of ['error', 'exit']) child.on(event, () => resolve(false));
    if (pid !== undefined) child.stdout.once('data', () => resolve(true));
  });
  if (!isReady || pid === undefined) return null;
  child.stdout.destroy();
  const kill = (): void => void child.kill('SIGKILL');
  // A hard limit can refuse the tag, and a security module can hide the namespace.
  if (!isAnchorOf(statusOf(pid), mark) || (await namespaceOf(pid, 'time')) === null) {
    kill();
    return null;
  }
  for (const handle of [child, child.stdin as Socket]) handle.unref();
  const entry = [nsenter, `--time=/proc/${pid}/ns/time`, '--'];
  return { pid, entry, kill };
}

/** Whether a process is an anchor whose mark begins with `mark`. Any user could set the limits. */
export function isAnchorOf({ pid, isRoot }: ProcessStatus, mark: string): boolean {
  if (!isRoot) return false;
  const limits = readProcess(pid, 'limits');
  return tagIn(limits) === ANCHOR_TAG && markIn(limits)?.startsWith(mark) === true;
}

/** Whether an anchor's starter has ended, so that no further command will enter its namespace. */
export function isAbandoned({ name }: ProcessStatus): boolean {
  return name === 'sleep';
}

/** Resolves with the name of a process's namespace, or with null if that cannot be known. */
export function namespaceOf(pid: number, kind: 'time' | 'uts'): Promise<string | null> {
  return unlessStuck(fs.promises.readlink(`/proc/${pid}/ns/${kind}`));
}

/**
 * The namespaces of the anchors that a sweeper has seen. Another sweeper may kill an anchor, so
 * each namespace stays open until this process ends.
 */
export class AnchoredNamespaces {
  readonly #names = new Set<string>();

  /** Ignores a namespace that the machine or this process is in. */
  async add(anchor: number): Promise<void> {
    const opening = promisify(fs.open)(`/proc/${anchor}/ns/time`, 'r');
    const descriptor = await unlessStuck(opening);
    if (descriptor === null) return;
    const name = await fs.promises.readlink(`/proc/self/fd/${descriptor}`);
    const shared = await Promise.all([1, process.pid].map((pid) => namespaceOf(pid, 'time')));
    if ([MACHINE_NAMESPACE, ...shared, ...this.#names].includes(name)) fs.closeSync(descriptor);
    else this.#names.add(name);
  }

  async contain(pid: number): Promise<boolean> {
    if (this.#names.size === 0) return false;
    const name = await namespaceOf(pid, 'time');
    return name !== null && this.#names.has(name);
  }
}
