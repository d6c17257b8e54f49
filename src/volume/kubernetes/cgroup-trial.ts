import { spawn } from 'node:child_process';
import { once } from 'node:events';

import { must } from '../../base/pure/assert.ts';
import { leaveNodeCgroup } from '../../process/watchdog-cgroup.ts';

/** Moves a process as a mount would move its watchdog. Resolves with why that fails, or null. */
export async function tryLeavingCgroup(): Promise<string | null> {
  // The shell ends when its input closes, so also with this process.
  const child = spawn('/bin/sh', ['-c', 'read -r line'], { stdio: ['pipe', 'ignore', 'ignore'] });
  await once(child, 'spawn');
  try {
    return await leaveNodeCgroup(must(child.pid, () => 'A started process has no id'));
  } finally {
    child.stdin.destroy();
  }
}
