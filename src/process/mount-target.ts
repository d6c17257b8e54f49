import { spawnSync } from 'node:child_process';

import { SYSTEM_ENVIRONMENT } from '../base/system/system-programs.ts';
import type { PinnedPath } from './pinned-path.ts';

let literalFlags: readonly string[] | null = null;

/**
 * Returns the flags with which `mount` and `umount` pass a pinned path to the kernel as it is.
 * Those of util-linux would turn it into a name again. BusyBox's `mount` does not, and has no flag.
 */
export function flagsForPinned({ path, real }: PinnedPath): readonly string[] {
  if (path === real) return [];
  const options = { env: SYSTEM_ENVIRONMENT, cwd: '/', stdio: 'ignore' } as const;
  literalFlags ??= spawnSync('umount', ['-c', '-V'], options).status === 0 ? ['-c'] : [];
  return literalFlags;
}
