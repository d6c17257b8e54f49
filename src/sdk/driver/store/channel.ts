import fs from 'node:fs';
import net from 'node:net';

import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import { decodeError } from '../../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import type { Link } from '../../../server/driver/protocol.ts';

/** The part of Node's handle of a socket that its own synchronous standard streams use. */
interface Handle {
  readonly fd: number;
  setBlocking(isBlocking: boolean): number;
}

const LENGTH_BYTES = 4;

/** The error of every call once the node has gone. Whether it did the last one is not known. */
export class NodeGone extends QuorliteError {
  constructor(cause: unknown) {
    super('stopping', `the quorlite node of this process has ended (${messageOf(cause)})`);
  }
}

/** What a driver needs of its `Channel`. */
export type NodeCalls = Pick<Channel, 'begin' | 'ask' | 'tell' | 'isOutdated'>;

/** This thread's connection to the node. Its calls block; see server/driver/protocol.ts. */
export class Channel {
  /** Keeps the descriptor open. It is never read as a stream. */
  readonly socket: net.Socket;
  readonly #descriptor: number;
  readonly #outdated: number;
  readonly #call = new ByteWriter(4096);
  readonly #flag = new Uint8Array(1);
  #reply = Buffer.allocUnsafe(65_536);
  #gone: NodeGone | null = null;

  /** @throws {QuorliteError} */
  constructor(link: Link) {
    if (process.platform === 'win32')
      throw new QuorliteError('configuration', 'the drivers do not work on Windows: use WSL');
    try {
      this.#outdated = fs.openSync(link.outdated, 'r');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') throw new NodeGone(error);
      throw unreachable(error as NodeJS.ErrnoException);
    }
    // A Unix socket connects at once. If it has not, the first call fails.
    this.socket = net.connect(link.socket).pause().unref();
    this.socket.on('error', () => {});
    const { _handle: handle } = this.socket as unknown as { readonly _handle: Handle };
    handle.setBlocking(true);
    this.#descriptor = handle.fd;
  }

  /** Whether the snapshot of `handle` may no longer be the newest. */
  isOutdated(handle: number): boolean {
    return fs.readSync(this.#outdated, this.#flag, 0, 1, handle) === 0 || this.#flag[0] === 1;
  }

  /** Begins a call. Append its fields, and then use `ask` or `tell`. */
  begin(kind: number, handle: number): ByteWriter {
    this.#call.reset();
    return this.#call.u32(0).u8(kind).varint(handle);
  }

  /** Sends the call, and returns its reply, valid until the next. @throws {QuorliteError} */
  ask(): ByteReader {
    this.tell();
    if (this.#gone !== null) throw this.#gone;
    let reply: ByteReader;
    try {
      reply = new ByteReader(this.#receive());
    } catch (error) {
      throw (this.#gone = new NodeGone(error));
    }
    if (reply.u8() === 1) return reply;
    throw decodeError(reply.text(), 'disk');
  }

  /** Sends a call that has no reply. */
  tell(): void {
    const bytes = this.#call.view();
    new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, bytes.length - LENGTH_BYTES, true);
    try {
      for (let at = 0; at < bytes.length && this.#gone === null;)
        at += uninterrupted(() => fs.writeSync(this.#descriptor, bytes, at));
    } catch (error) {
      this.#gone = new NodeGone(error);
    }
  }

  #receive(): Uint8Array {
    for (let length = 0, end = LENGTH_BYTES; ;) {
      const free = this.#reply.length - length;
      const count = uninterrupted(() =>
        fs.readSync(this.#descriptor, this.#reply, length, free, null),
      );
      if (count === 0) throw new Error('its socket has closed');
      length += count;
      if (length >= LENGTH_BYTES) end = LENGTH_BYTES + this.#reply.readUInt32LE();
      if (length === end) return this.#reply.subarray(LENGTH_BYTES, end);
      if (end > this.#reply.length) this.#reply = Buffer.concat([this.#reply], end);
    }
  }
}

function unreachable({ code, message }: NodeJS.ErrnoException): QuorliteError {
  const text = `this process cannot reach its quorlite node (${message})`;
  const remedy = 'Run the node as the same user, or open a database before process.setuid()';
  return new QuorliteError('configuration', code === 'EACCES' ? `${text}. ${remedy}` : text);
}

function uninterrupted(call: () => number): number {
  for (;;) {
    try {
      return call();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EINTR') throw error;
    }
  }
}
