// The program that finds the processes of an instance. It is a process of its own, because it must
// outlive the node, and because reading /proc can wait for a volume. Its last argument is its task.

import fs from 'node:fs';
import { createInterface } from 'node:readline';

import { pauseAfter } from '../base/pure/polling.ts';
import { isSystemError, nullIf } from '../base/system/failures.ts';
import { SYSTEM_CLOCK } from '../base/system/system.ts';
import { sleep } from '../base/system/waiting.ts';
import type { InstanceScope } from './members.ts';
import { findSocketOwners, type SocketQuestion } from './socket-owners.ts';
import { findStaleReaders } from './stale-readers.ts';
import { SweepLog } from './sweep-log.ts';
import { Sweep } from './sweep.ts';
import { MOUNT_HOLD, STALE_READERS, type SweepOrder } from './sweeper-call.ts';
import { UnknownCallers } from './unknown-callers.ts';

const PAUSES = { pauseMs: 5, pauseMsMax: 250 };

const log = new SweepLog(process.env['SWEEPER_LOG_LEVELS']);

// A service manager may signal all processes at once, and the node may have gone.
for (const signal of ['SIGTERM', 'SIGHUP', 'SIGINT', 'SIGUSR1']) process.on(signal, () => {});
process.stdout.on('error', () => {});
void run(String(process.argv.at(-1)), JSON.parse(String(process.env['SUBJECT'])));

async function run(task: string, subject: unknown): Promise<void> {
  if (task === 'sockets') return print(await findSocketOwners(subject as SocketQuestion));
  const scope = subject as InstanceScope;
  const sweep = new Sweep(scope);
  if (task === 'pause') await sweep.pause();
  else if (task === 'resume') await sweep.resume();
  else await follow(sweep, scope).then(() => killAll(sweep, scope));
}

/** Follows the node's orders, until its input or the instance has ended. */
async function follow(sweep: Sweep, scope: InstanceScope): Promise<void> {
  const closed = new AbortController();
  const lines = createInterface(process.stdin).once('close', () => closed.abort());
  for await (const line of lines) {
    const { to, signal } = JSON.parse(line) as SweepOrder;
    if (to === 'first') {
      await sweep.signalFirst(signal);
      continue;
    }
    await sweep.signalAll(signal);
    logEnded(sweep, scope);
    await sweep.awaitEnd(closed.signal);
    break;
  }
  process.stdin.destroy();
}

/** Prints the remaining processes after each round, and ends with an empty list. */
async function killAll(sweep: Sweep, scope: InstanceScope): Promise<void> {
  const callers = new UnknownCallers(scope);
  let holdsMount = true;
  for (let round = 0; ; round++) {
    const { found, mayRun } = await sweep.kill();
    const mustHold: boolean = holdsMount && (mayRun || callers.mayWait());
    // A killed process leaves a waiting call only when that call fails.
    if (holdsMount && !mustHold) fs.closeSync(MOUNT_HOLD);
    holdsMount = mustHold;
    logEnded(sweep, scope);
    if (round === 0) await logStaleReaders(scope, found);
    print(found.map(({ pid, name }) => `${pid} (${name})`));
    await log.close();
    if (found.length === 0 && !holdsMount) return;
    await sleep(SYSTEM_CLOCK, pauseAfter(round, PAUSES));
  }
}

function logEnded(sweep: Sweep, { first }: InstanceScope): void {
  const which =
    first === null
      ? 'the remaining processes of a term'
      : 'processes that were not below the command';
  log.name('info', `Ending ${which}`, sweep.takeDetached());
}

async function logStaleReaders(
  { mark, volumes }: InstanceScope,
  members: readonly { readonly pid: number }[],
): Promise<void> {
  if (volumes.length === 0) return;
  const readers = await findStaleReaders(mark).catch(nullIf(isSystemError));
  if (readers === null) return;
  log.name(
    'warn',
    STALE_READERS,
    readers.filter((one) => !members.some(({ pid }) => pid === one.pid)),
  );
}

function print(value: unknown): void {
  process.stdout.write(`${JSON.stringify(value)}\n`);
}
