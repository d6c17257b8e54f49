// npm run long-run: real nodes under workloads and faults. See test/long-run/README.md.
//
// This process builds the programs, and starts `inside.ts` in new mount, network and PID
// namespaces. However that ends, the kernel removes all its processes, links and mounts.
// With `--ageing`, the testbed of the benchmarks makes the namespaces.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';

import { messageOf } from '../../src/base/pure/errors.ts';
import { findWay } from '../fault/isolated.ts';
import { NETWORK_NEEDS } from '../fault/network.ts';
import { FAKETIME_NAME, findFaketime } from '../fault/wall-clocks.ts';
import { ageCluster } from './ageing/ageing-run.ts';
import { readRecording } from './ageing/recording.ts';
import { judgeAgeing } from './ageing/verdict.ts';
import {
  type AgeingOptions,
  type LongRunOptions,
  parseAgeingOptions,
  parseOptions,
  USAGE,
} from './options.ts';
import { buildPrograms } from './programs.ts';
import { RESULTS } from './results.ts';

/** A run that has not ended this long after its duration hangs, and is killed. */
const OVERTIME_MS_MAX = 20 * 60_000;
/** The time that an interrupted run has for its last checks and its report. */
const INTERRUPTED_MS_MAX = 60_000;

try {
  const args = process.argv.slice(2);
  const options = args.includes('--ageing') ? parseAgeingOptions(args) : parseOptions(args);
  if (options === 'help') console.log(USAGE);
  else if ('onlyJudges' in options) process.exitCode = await runAgeing(options);
  else process.exitCode = await run(options);
} catch (error) {
  console.error(`Cannot do the long run: ${messageOf(error)}`);
  process.exitCode = 2;
}

async function runAgeing(options: AgeingOptions): Promise<number> {
  if (!options.onlyJudges) await ageCluster(options);
  const { failures, summary } = judgeAgeing(readRecording(options.out));
  writeFileSync(path.join(options.out, RESULTS.summary), `${summary}\n`);
  console.log(summary);
  return failures.length === 0 ? 0 : 1;
}

async function run(options: LongRunOptions): Promise<number> {
  const found = findWay({ own: 'processes', needs: NETWORK_NEEDS });
  if ('reason' in found) throw new Error(found.reason);
  if (findFaketime() === null)
    throw new Error(`${FAKETIME_NAME} is not installed (Debian: libfaketime)`);
  const interrupt = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interrupt.abort());
  mkdirSync(options.out, { recursive: true });
  for (const name of Object.values(RESULTS)) rmSync(path.join(options.out, name), { force: true });
  const directory = mkdtempSync(path.join(os.tmpdir(), 'quorlite-long-'));
  try {
    await buildPrograms(directory);
    interrupt.signal.throwIfAborted();
    return await runInside(found.way, { options, directory, signal: interrupt.signal });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function runInside(
  way: readonly string[],
  given: {
    readonly options: LongRunOptions;
    readonly directory: string;
    readonly signal: AbortSignal;
  },
): Promise<number> {
  const { options, directory, signal } = given;
  const inside = [path.join(import.meta.dirname, 'inside.ts'), directory, JSON.stringify(options)];
  // The first process must collect the orphans of killed nodes. A shell does, and Node does not.
  const shell = ['sh', '-c', '"$@"; exit $?', 'sh'];
  const child = spawn('unshare', [...way, ...shell, process.execPath, ...inside], {
    // The run stops when its input ends, and so also if this process is killed.
    stdio: ['pipe', 'inherit', 'inherit'],
    detached: true,
    env: { ...process.env, TMPDIR: directory, NODE_COMPILE_CACHE: path.join(directory, 'cache') },
  });
  const killAfter = (ms: number): void => {
    setTimeout(() => {
      console.error('FAILED: the run did not end in time, and is killed.');
      child.kill('SIGKILL');
    }, ms).unref();
  };
  killAfter(options.durationMs + OVERTIME_MS_MAX);
  signal.addEventListener('abort', () => {
    child.stdin.destroy();
    killAfter(INTERRUPTED_MS_MAX);
  });
  const [code] = (await once(child, 'close')) as [number | null];
  return signal.aborted ? 130 : (code ?? 1);
}
