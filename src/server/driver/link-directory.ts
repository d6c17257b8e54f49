import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { isOutOfRoom } from '../../base/disk/out-of-room.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';

/** A socket's path has at most 103 bytes on macOS. This leaves room for the names in it. */
const PARENT_BYTES_MAX = 80;

/**
 * Creates a private directory for the socket of a `Link`, in TMPDIR or else in /tmp.
 *
 * @throws {QuorliteError} `configuration`, whose cause is the system's error if room is lacking
 */
export function makeLinkDirectory(): string {
  const reasons: string[] = [];
  let cause: unknown;
  for (const parent of new Set([path.resolve(tmpdir()), '/tmp'])) {
    try {
      if (Buffer.byteLength(parent) <= PARENT_BYTES_MAX) return mkdtempSync(`${parent}/quorlite-`);
      reasons.push(`${parent} is too long`);
    } catch (error) {
      reasons.push(messageOf(error));
      if (isOutOfRoom(error)) cause = error;
    }
  }
  throw new QuorliteError(
    'configuration',
    `Cannot make a socket for the application: ${reasons.join('; ')}. ` +
      `Set TMPDIR to a writable folder whose path has at most ${PARENT_BYTES_MAX} bytes`,
    { cause },
  );
}
