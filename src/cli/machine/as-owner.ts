import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';

import { loginVariablesOf } from '../../application/launch/profile/profile.ts';
import { programFile } from '../../base/system/package-files.ts';
import { becoming, findAccount } from '../../process/account.ts';
import { type InstalledMachine, SERVICE } from './installed.ts';

/** Whether this process is root, and the installed node has another user. */
export function isRootFor({ owner }: InstalledMachine): boolean {
  return process.getuid?.() === 0 && owner.uid !== 0;
}

/**
 * Runs `quorlite` as the node's user, with the unit's variables, and resolves with the exit code.
 * That takes a new process, because only root can read what the executable has unpacked for root.
 */
export async function runAsOwner(
  machine: InstalledMachine,
  args: readonly string[],
): Promise<number> {
  const { owner, variables } = machine;
  const account = isRootFor(machine) ? await findAccount(`${owner.uid}:${owner.gid}`) : null;
  const user = account === null ? [] : becoming(account);
  const login = account === null ? {} : loginVariablesOf(account);
  const program = [process.execPath, fileURLToPath(programFile('cli/main'))];
  const child = spawn('/usr/bin/env', [...user, ...program, ...args], {
    stdio: 'inherit',
    env: { ...variables, ...process.env, ...login, CACHE_DIRECTORY: `/var/cache/${SERVICE}` },
  });
  for (const name of ['SIGTERM', 'SIGHUP'] as const) process.on(name, () => child.kill(name));
  // The terminal sends these to the child too.
  for (const name of ['SIGINT', 'SIGQUIT'] as const) process.on(name, () => {});
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
  return code ?? 128 + constants.signals[signal];
}
