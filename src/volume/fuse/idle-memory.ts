/**
 * Gives a mount's unused memory back. V8 does that only from an event loop, which a kernel thread
 * never reaches. So the main thread watches for a quiet time, and then makes each thread collect.
 */

import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';

import { trimAllocator } from '../../base/system/allocator.ts';
import { collectGarbage } from '../../base/system/garbage.ts';
import { SYSTEM_ENVIRONMENT } from '../../base/system/system-programs.ts';
import { isVolumeMount } from '../../process/mount-sources.ts';
import { readMountTable } from '../../process/mount-table.ts';
import type { SharedFigures } from './shared-figures.ts';

/**
 * How long a mount must be quiet before its first collection, and before later ones. A collection
 * also discards compiled code, which an application with short pauses would need again each time.
 */
const QUIET_MS = { first: 10_000, later: 30_000 };

/**
 * While new mounts appear on the machine, as in a failover, they need the cores. A collection waits
 * for at most so many quiet times, because a job may mount a volume again and again.
 */
const POSTPONEMENTS_MAX = 6;

/** The time between a collection and the return of what it has freed. */
const TRIM_DELAY_MS = 4000;

/** A collection delays calls. The more of them come in that time, the more growth it must undo. */
const WORTHWHILE = [
  { callsPerSecondMax: 12, growthBytesMin: 3_145_728 },
  { callsPerSecondMax: 1000, growthBytesMin: 16_777_216 },
];

/**
 * The ways in which `stat` reaches a volume. The thread answers the first by itself. BusyBox has
 * only the second, during which all other calls wait for the node.
 */
const WAKING_FLAGS = [['--cached=never', '-c', '%Y'], ['-f']];

/** Follows one volume for ever. It sets no timer while the volume has no calls. */
export async function trimWhenQuiet(figures: SharedFigures, source: string): Promise<never> {
  let trimmedBytes = 0;
  let quietMs = QUIET_MS.first;
  let postponements = 0;
  for (;;) {
    const { calls } = figures;
    const mountsBefore = volumeMounts();
    await delay(quietMs);
    const rate = ((figures.calls - calls) >>> 0) / (quietMs / 1000);
    const growthBytes = process.memoryUsage.rss() - trimmedBytes;
    const isWorthwhile = WORTHWHILE.some(
      (one) => rate <= one.callsPerSecondMax && growthBytes > one.growthBytesMin,
    );
    const mayPostpone = isWorthwhile && postponements < POSTPONEMENTS_MAX;
    if (mayPostpone && !volumeMounts().isSubsetOf(mountsBefore)) {
      postponements++;
      continue;
    }
    if (isWorthwhile) {
      postponements = 0;
      figures.askForCollection();
      await wakeKernelThread(source);
      collectGarbage('last-resort');
      await delay(TRIM_DELAY_MS);
      trimAllocator();
      trimmedBytes = process.memoryUsage.rss();
      quietMs = QUIET_MS.later;
    }
    await figures.callAfter(calls);
  }
}

function volumeMounts(): Set<string> {
  const mounts = readMountTable('self').filter(isVolumeMount);
  return new Set(mounts.map(({ source }) => source));
}

/**
 * Only a call on the volume wakes its thread. Another process makes it, with a time limit, because
 * this one could not die while it waited for itself. After a failure, the next call will do.
 */
async function wakeKernelThread(source: string): Promise<void> {
  const mount = readMountTable('self').find((one) => one.source === `quorlite:${source}`);
  if (mount === undefined) return;
  for (const flags of WAKING_FLAGS) {
    const words = ['-s', 'KILL', '2', 'stat', ...flags, mount.point];
    const [outcome] = await Promise.allSettled([
      new Promise((resolve) => execFile('timeout', words, { env: SYSTEM_ENVIRONMENT }, resolve)),
    ]);
    if (outcome.status === 'fulfilled' && outcome.value === null) return;
  }
}
