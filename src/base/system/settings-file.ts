import { readFileSync } from 'node:fs';

import { decodeTextFile } from '../pure/text-file.ts';

let checkPath: (path: string) => void = () => {};

/** From now on, calls `check` before a file is read. That throws to refuse it. */
export function checkSettingsPaths(check: (path: string) => void): void {
  checkPath = check;
}

/**
 * Reads a configuration file in UTF-8 or UTF-16. No other encoding is guessed, because a wrong
 * guess would change a password or a path.
 *
 * @throws if it cannot be read. The message names the line of an invalid byte, and quotes nothing.
 */
export function readSettingsFile(path: string): string {
  checkPath(path);
  return decodeTextFile(readFileSync(path));
}

/** Reads certificates or a key. PEM is ASCII, so the text around it may have any encoding. */
export function readPemFile(path: string): string {
  checkPath(path);
  return decodeTextFile(readFileSync(path), 'latin1');
}
