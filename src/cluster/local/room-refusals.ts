/** The problem `refused-for-room`. A mount reports its refusals in `volume/store/space`. */

import { hasCode, messageOf } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { SMALL_TRANSACTION_BYTES } from '../../database/state/changed-pages.ts';

const MEBIBYTE = 1_048_576;

/** A page takes its size in the journal and in the checkpoint, each with a header. */
const DISK_BYTES_PER_BYTE = 2.1;

/** The disk space that a transaction may take on a node. */
export interface NodeRoom {
  readonly id: NodeId;
  readonly roomBytes: number;
}

/** A request that copies data. `attempt` continues "A request to", as in "load the database a". */
export interface CopyRequest {
  readonly subject: string;
  readonly attempt: string;
}

/** Reports that a database has refused a transaction. `fullest` limits the size of the next one. */
export function reportRefusedWrite(logger: Logger, database: string, fullest: NodeRoom): void {
  const { id: fullNode, roomBytes } = fullest;
  const bytesMax = Math.max(roomBytes, SMALL_TRANSACTION_BYTES) / DISK_BYTES_PER_BYTE;
  problemsOf(logger).raise({
    kind: 'refused-for-room',
    subject: database,
    message:
      `The database ${database} has refused a transaction, because the disk of ${fullNode} ` +
      `had room for only ${Math.floor(bytesMax / MEBIBYTE)} MiB of new or changed pages`,
    remedy:
      'Make smaller transactions, free disk space, or enlarge the disks. ' +
      'The first transaction of a new database needs up to half as much room again',
    fields: { fullNode, roomBytes },
  });
}

/** Reports the failure of a load, an upload, a fork or a restore, if its code is `disk-full`. */
export function reportRefusedCopy(logger: Logger, request: CopyRequest, error: unknown): void {
  if (!hasCode(error, 'disk-full')) return;
  const message = `A request to ${request.attempt} was refused: ${messageOf(error)}`;
  problemsOf(logger).raise({ kind: 'refused-for-room', subject: request.subject, message });
}
