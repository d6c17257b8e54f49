/** Two nodes with a volume on disks of 900 MiB. With RELEASE=0.8, they run that release. */

import assert from 'node:assert/strict';

import type { Machines } from '../cluster/run/machines.ts';
import { runHere } from './commands.ts';
import { scriptOf } from './small-site.ts';
import { IDLE, nextStart, sh, VOLUME } from './volume-test.ts';

/** A majority needs both. */
export const NODES = [0, 1];

/** Starts the nodes, and returns the ways to use the volume and the command line. */
export async function startOnSmallDisks(machines: Machines) {
  for (const at of NODES) {
    await sh(machines.path(at), 'mkdir disk; mount -t tmpfs -o size=900m none disk');
    machines.scripts[at] = await scriptOf(process.env['RELEASE']);
    machines.start(at, [...VOLUME, '--data', 'disk/node'], IDLE);
  }
  const active = await nextStart(machines);
  const run = (script: string) => sh(machines.path(active, 'data'), script);
  const sql = (text: string) => run(`sqlite3 app.db "${text}"`);
  const quorlite = async (at: number, ...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runHere([...words, '--url', machines.url(at)]);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  };
  return { active, run, sql, quorlite };
}

/** Fails if a node has killed or lost its application. */
export function assertUninterrupted(machines: Machines): void {
  for (const program of machines.programs)
    assert.doesNotMatch(String(program?.stderr), /was killed|unexpectedly/);
}
