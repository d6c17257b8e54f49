/**
 * Moves the watchdog of a mount and the holder of its device out of the node's cgroup. If they were
 * killed with the node, waiting calls would fail while their programs live.
 */

import fs from 'node:fs/promises';
import { dirname } from 'node:path';

import { messageOf } from '../base/pure/errors.ts';
import { isSystemError, nullIf } from '../base/system/failures.ts';
import { type CgroupMoves, cgroupMovesOf } from './cgroup-moves.ts';
import { readMountTable } from './mount-table.ts';

/** What follows if the two cannot move. */
export const CGROUP_RISK: string =
  "If the node's whole cgroup is killed, programs outside it see their calls on a volume fail, " +
  'and may acknowledge lost writes';

/** What an operator can do about `CGROUP_RISK`. */
export const CGROUP_REMEDY: string =
  "Run the node as root, with the machine's cgroups writable. Or set KillMode=process and " +
  'OOMPolicy=continue in its unit';

/** Resolves with where the children of this process can go. */
export async function findCgroupMoves(): Promise<CgroupMoves> {
  const own = await textOf('/proc/self/cgroup');
  const init = await textOf('/proc/1/cgroup');
  const moves = cgroupMovesOf({ own, init, mounts: readMountTable('self') });
  if (moves.kind === 'needless' || process.geteuid?.() === 0) return moves;
  return { kind: 'impossible', reason: 'the node does not run as root' };
}

/** Moves a child of this process, if that is needed. Resolves with why it cannot, or with null. */
export async function leaveNodeCgroup(pid: number): Promise<string | null> {
  try {
    const moves = await findCgroupMoves();
    if (moves.kind === 'needless') return null;
    if (moves.kind === 'impossible') return moves.reason;
    for (const folder of moves.folders) await moveTo(folder, pid);
    return null;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH' ? null : messageOf(error);
  }
}

async function moveTo(folder: string, pid: number): Promise<void> {
  await fs.mkdir(folder, { recursive: true });
  // A cpuset of version 1 takes no process until it has processors and memory.
  if ((await textOf(`${folder}/cpuset.cpu_exclusive`)) !== '')
    for (const file of ['cpuset.cpus', 'cpuset.mems'])
      await fs.writeFile(`${folder}/${file}`, await fs.readFile(`${dirname(folder)}/${file}`));
  await fs.writeFile(`${folder}/cgroup.procs`, String(pid), { flag: 'r+' });
}

async function textOf(file: string): Promise<string> {
  return (await fs.readFile(file, 'utf8').catch(nullIf(isSystemError))) ?? '';
}
