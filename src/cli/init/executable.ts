import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';

import { messageOf } from '../../base/pure/errors.ts';
import type { FolderFiles } from './folder.ts';
import { initError } from './layout.ts';

/** A text of scripts/binary-main.ts, which the executable has uncompressed. */
const SIGNATURE = 'quorlite: Cannot unpack itself';

/**
 * Returns the files with which a machine's folder brings the executable at `file` along.
 *
 * @throws {QuorliteError} `configuration` for any other file
 */
export function executableFiles(file: string | null): FolderFiles {
  if (file === null) return {};
  const content = read(file);
  if (content.toString('latin1', 0, 4) !== '\x7fELF' || !content.includes(SIGNATURE))
    throw initError(
      `${file} is not quorlite's single executable for Linux. See quorlite help production.md`,
    );
  const sum = createHash('sha256').update(content).digest('hex');
  return { quorlite: content, SHA256SUMS: `${sum}  quorlite\n` };
}

function read(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw initError(`--executable: ${messageOf(error)}`);
  }
}
