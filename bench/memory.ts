/** The resident memory of a fresh cluster: idle, and while 64 clients insert. */
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import { formatNumber, formatRate, formatTable } from '../src/cli/bench/table.ts';
import type { Contender, LoadProcess } from './rounds.ts';
import { acknowledge } from './systems/fixture.ts';

/** Long enough for idle worker threads to end, and for V8 to return the memory of the start. */
const IDLE_MS = 130_000;
const CLIENTS = 64;
/** Memory is read at the end of each of this many equal parts of the load. */
const PARTS = 6;

/** The memory of one system, in MiB. Null where /proc cannot be read. */
export interface MemoryFigures {
  readonly name: string;
  /** Of the node that uses the most. */
  readonly idle: number | null;
  /** The same without the pages of the program's file, which all its processes share. */
  readonly idleOwn: number | null;
  /** Of the leader, after each part of the load. */
  readonly loaded: readonly (number | null)[];
  readonly insertsPerSecond: number;
}

/** Measures clusters that have just started, one after the other. */
export async function measureMemory(
  contenders: readonly Contender[],
  run: { readonly load: LoadProcess; readonly signal: AbortSignal; readonly loadMs: number },
): Promise<readonly MemoryFigures[]> {
  const { load, signal, loadMs } = run;
  await pause(IDLE_MS, undefined, { signal });
  const figures: MemoryFigures[] = [];
  for (const contender of contenders) {
    const { name, acknowledged } = contender;
    const { leader, followers } = await contender.roles(signal);
    const most = (field: string): number | null =>
      Math.max(...[leader, ...followers].map(({ pid }) => sizeOf(pid, field) ?? 0)) || null;
    const [idle, idleOwn] = [most('VmRSS'), most('RssAnon')];
    const operation = { kind: 'insert' } as const;
    const job = { target: leader.target, clients: CLIENTS, operation, warmUpMs: 0, pids: [] };
    const [loaded, before] = [new Array<number | null>(), acknowledged.person];
    for (let part = 0; part < PARTS; part++) {
      const report = await load.ask({ ...job, measureMs: loadMs / PARTS });
      if (report.kind === 'failed') throw new Error(`Cannot load ${name}: ${report.message}`);
      acknowledge(acknowledged, operation, report.result.acknowledged);
      loaded.push(sizeOf(leader.pid, 'VmRSS'));
    }
    const insertsPerSecond = ((acknowledged.person - before) * 1000) / loadMs;
    figures.push({ name, idle, idleOwn, loaded, insertsPerSecond });
  }
  return figures;
}

/** Formats the figures as a table. */
export function formatMemory(figures: readonly MemoryFigures[]): string {
  return formatTable(
    ['memory, MiB', 'idle', 'not shared', 'leader, after each sixth of the load', 'inserts/s'],
    figures.map(({ name, idle, idleOwn, loaded, insertsPerSecond }) => [
      name,
      formatNumber(idle, 0),
      formatNumber(idleOwn, 0),
      loaded.map((size) => formatNumber(size, 0)).join(', '),
      formatRate(insertsPerSecond),
    ]),
  );
}

function sizeOf(pid: number, field: string): number | null {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'latin1');
    return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024;
  } catch {
    // This is not Linux.
    return null;
  }
}
