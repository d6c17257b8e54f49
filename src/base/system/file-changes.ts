import { statSync } from 'node:fs';

import { messageOf } from '../pure/errors.ts';
import { checkSettingsPaths } from './settings-file.ts';
import { SYSTEM_CLOCK } from './system.ts';

/** Minimum interval between two looks at the files. */
const CHECK_INTERVAL_MS = 1_000;

/**
 * Notices when the content, permissions or symlink target of some files change. Create it before
 * reading them: if they change during the read, the next poll then reports that.
 */
export class FileChanges {
  readonly #paths: readonly string[];
  #stamp: string;
  #checkedAtMs = SYSTEM_CLOCK.now();

  constructor(paths: readonly string[]) {
    this.#paths = paths;
    this.#stamp = stampOfAll(paths);
  }

  /** Returns true once for each change. */
  poll(): boolean {
    const nowMs = SYSTEM_CLOCK.now();
    if (nowMs - this.#checkedAtMs < CHECK_INTERVAL_MS) return false;
    this.#checkedAtMs = nowMs;
    const before = this.#stamp;
    this.#stamp = stampOfAll(this.#paths);
    return this.#stamp !== before;
  }
}

function stampOfAll(paths: readonly string[]): string {
  try {
    checkSettingsPaths(paths);
  } catch (error) {
    return messageOf(error);
  }
  return paths.map(stampOf).join();
}

function stampOf(path: string): string {
  try {
    const status = statSync(path, { bigint: true });
    return `${status.ino}-${status.size}-${status.mtimeNs}-${status.mode}-${status.ctimeNs}`;
  } catch (error) {
    // There is no need to throw. The caller reports the problem when it tries to read the file.
    return messageOf(error);
  }
}
