import { spawnSync } from 'node:child_process';

/** Fails the test file, with the command that installs `name`, if that is not on the PATH. */
export function needProgram(name: string, install: string): void {
  if (spawnSync('sh', ['-c', 'command -v "$0"', name]).status !== 0)
    throw new Error(`This test needs ${name}: ${install}`);
}
