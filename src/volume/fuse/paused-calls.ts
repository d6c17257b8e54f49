/**
 * Keeps the calls that have paused (`core/pauses.ts`). The kernel thread blocks while it reads the
 * next request, so only the kernel can wake it. The node therefore ends a pause as it ends a hold,
 * with a message to the kernel. That asks for no bytes of a file's cache, and comes back as a
 * request.
 */

import { must } from '../../base/pure/assert.ts';
import type { InodeNumber } from '../core/protocol.ts';

/** FUSE_NOTIFY_RETRIEVE: `fuse_out_header` and `fuse_notify_retrieve_out` of linux/fuse.h. */
const RETRIEVE = { code: 5, codeAt: 4, inoAt: 24, bytes: 48 };

/** The paused calls of one mount. */
export class PausedCalls<Call> {
  /** By its file, each paused call, followed by those that wait for their turn after it. */
  readonly #calls = new Map<InodeNumber, Call[]>();

  /** Returns the message that wakes the call. The kernel keeps a file during any call on it. */
  pause(ino: InodeNumber, call: Call): Uint8Array {
    const message = Buffer.alloc(RETRIEVE.bytes);
    message.writeUInt32LE(RETRIEVE.bytes);
    message.writeUInt32LE(RETRIEVE.code, RETRIEVE.codeAt);
    message.writeBigUInt64LE(BigInt(ino), RETRIEVE.inoAt);
    this.#calls.set(ino, [call]);
    return message;
  }

  awaitTurn(ino: InodeNumber, call: Call): void {
    this.#callsOn(ino).push(call);
  }

  /** Removes the calls that go on after a pause, and returns them in order. */
  wake(ino: InodeNumber): Call[] {
    const calls = this.#callsOn(ino);
    this.#calls.delete(ino);
    return calls;
  }

  #callsOn(ino: InodeNumber): Call[] {
    return must(this.#calls.get(ino), () => `No call on inode ${ino} has paused`);
  }
}
