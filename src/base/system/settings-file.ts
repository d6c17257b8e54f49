import { readFileSync } from 'node:fs';

import { decodeTextFile } from '../pure/text-file.ts';

let checkPaths: (paths: readonly string[]) => void = () => {};

/** From now on, calls `check` before files of settings are touched. That throws to refuse them. */
export function setSettingsCheck(check: (paths: readonly string[]) => void): void {
  checkPaths = check;
}

/** Call it before any other file call on the paths of settings. @throws if one is refused */
export function checkSettingsPaths(paths: readonly string[]): void {
  checkPaths(paths);
}

/**
 * Reads a configuration file in UTF-8 or UTF-16. No other encoding is guessed, because a wrong
 * guess would change a password or a path.
 *
 * @throws if it cannot be read. The message names the line of an invalid byte, and quotes nothing.
 */
export function readSettingsFile(path: string): string {
  checkSettingsPaths([path]);
  return decodeTextFile(readFileSync(path));
}

/** Reads certificates or a key. PEM is ASCII, so the text around it may have any encoding. */
export function readPemFile(path: string): string {
  checkSettingsPaths([path]);
  return decodeTextFile(readFileSync(path), 'latin1');
}
