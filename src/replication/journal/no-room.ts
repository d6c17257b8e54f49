import { messageOf, QuorliteError } from '../../base/pure/errors.ts';

/** The disk has no room for a batch. Nothing of it was written, so the write can be repeated. */
export class NoRoom extends QuorliteError {
  constructor(cause: unknown) {
    super('disk-full', messageOf(cause), { cause });
  }
}
