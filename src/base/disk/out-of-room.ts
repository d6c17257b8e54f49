import { constants } from 'node:os';

import { isError } from '../pure/realms.ts';

/** Whether a call of `node:fs` has failed because the disk is full, or a quota is used up. */
export function isOutOfRoom(error: unknown): boolean {
  if (!isError(error)) return false;
  // Node has no name for the error of a quota, so its code is "Unknown system error".
  if ('errno' in error && error.errno === -constants.errno.EDQUOT) return true;
  return 'code' in error && (error.code === 'ENOSPC' || error.code === 'EDQUOT');
}

/** Whether `isOutOfRoom` holds for an error or for its cause. */
export function isCausedByFullDisk(error: unknown): boolean {
  return isOutOfRoom(error) || (isError(error) && isOutOfRoom(error.cause));
}
