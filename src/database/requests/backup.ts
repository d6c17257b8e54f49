import { once } from 'node:events';
import { Readable } from 'node:stream';

import type { DatabaseMachine } from '../state/machine.ts';
import { makeChannel, receivePieces } from '../state/piece-channel.ts';
import type { Backup, BackupRequest } from './request.ts';

/** Starts a backup of the locally committed data on a worker thread. */
export type BackUp = DatabaseMachine['backup'];

/**
 * Starts a backup, and resolves once its first chunk is ready. Later errors are emitted by the
 * returned stream.
 */
export async function beginBackup(
  backUp: BackUp,
  { content, caller }: BackupRequest,
): Promise<Omit<Backup, 'servedBy'>> {
  const channel = makeChannel();
  const last = Promise.withResolvers<Uint8Array>();
  const { index, end } = backUp({ content, channel }, last);
  caller?.onDisconnect(end);
  const pieces = Readable.from(receivePieces(channel, last.promise));
  pieces.once('close', end);
  await once(pieces, 'readable');
  return { index, pieces };
}
