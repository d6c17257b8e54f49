import { readFileSync } from 'node:fs';

import { decodeTextFile } from '../pure/text-file.ts';

/**
 * Reads a configuration file in UTF-8 or UTF-16. No other encoding is guessed, because a wrong
 * guess would change a password or a path.
 *
 * @throws if it cannot be read. The message names the line of an invalid byte, and quotes nothing.
 */
export function readSettingsFile(path: string): string {
  return decodeTextFile(readFileSync(path));
}

/** Reads certificates or a key. PEM is ASCII, so the text around it may have any encoding. */
export function readPemFile(path: string): string {
  return decodeTextFile(readFileSync(path), 'latin1');
}
