import type { Socket } from 'node:net';

import type { FileChange } from '../../application/supervisor/file-changes.ts';
import type { FileAccess } from '../../application/supervisor/files.ts';
import { must } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import { encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { VERSION } from '../../base/pure/version.ts';
import { LOCKED } from '../../database/pages/locked.ts';
import type { PageConnection, PageView } from '../../database/pages/page-connection.ts';
import type { Handles } from './handles.ts';
import {
  ACCESS,
  CALL,
  MESSAGE_BYTES_MAX,
  PAGES_MAX,
  WAL,
  writeBlock,
  writeView,
  WRITTEN,
} from './protocol.ts';

/** The pages behind one connection of a driver. `close` follows its last `release`. */
export type DriverConnection = Pick<
  PageConnection,
  | 'isOutdated'
  | 'isLockedOut'
  | 'begin'
  | 'read'
  | 'block'
  | 'takeStalePages'
  | 'lock'
  | 'write'
  | 'unlock'
  | 'release'
> & { close?(): void };

/** The databases of one copy of an application. */
export interface DriverDatabases {
  /** Returns the database of the absolute `path`, or null if that is an ordinary file to read. */
  find(path: string, access: FileAccess): Promise<string | null>;
  connect(name: string, onOutdated: () => void): DriverConnection;
  /** Opens an ordinary file. */
  read(path: string, onOutdated: () => void): DriverConnection;
  changed(change: FileChange): Promise<void>;
}

const LENGTH_BYTES = 4;

/** One thread of an application, with its connections. */
export class DriverClient {
  /** Resolves when the socket has closed, and all its connections too. Never rejects. */
  readonly ended: Promise<void>;
  readonly #databases: DriverDatabases;
  readonly #handles: Handles;
  readonly #opened = new Map<number, DriverConnection>();
  /** The database of each handle. */
  readonly #names = new Map<number, string>();

  constructor(socket: Socket, databases: DriverDatabases, handles: Handles) {
    this.#databases = databases;
    this.#handles = handles;
    // A broken socket means that the thread has ended.
    this.ended = this.#serve(socket)
      .catch(() => {})
      .then(() => {
        socket.destroy();
        for (const handle of this.#opened.keys()) this.#close(handle);
      });
  }

  async #serve(socket: Socket): Promise<void> {
    for await (const message of messagesOf(socket)) {
      const call = new ByteReader(message);
      const kind = call.u8();
      const handle = call.varint();
      if (kind === CALL.unlock) this.#get(handle).unlock();
      else if (kind === CALL.release) this.#get(handle).release();
      else if (kind === CALL.close) this.#close(handle);
      else socket.write(await this.#reply(kind, handle, call));
    }
  }

  async #reply(kind: number, handle: number, call: ByteReader): Promise<Uint8Array> {
    const reply = new ByteWriter(64).u32(0).u8(1);
    try {
      await this.#answer({ kind, handle }, call, reply);
    } catch (error) {
      reply.cut(LENGTH_BYTES);
      reply.u8(0).text(encodeError(QuorliteError.from(error, 'disk')));
    }
    const bytes = reply.view();
    new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, bytes.length - LENGTH_BYTES, true);
    return bytes;
  }

  async #answer(
    { kind, handle }: { readonly kind: number; readonly handle: number },
    call: ByteReader,
    reply: ByteWriter,
  ): Promise<void> {
    if (kind === CALL.open) return await this.#open(call, reply);
    if (kind === CALL.changed) return await this.#databases.changed(readChange(call));
    const connection = this.#get(handle);
    if (kind === CALL.begin) this.#show(handle, await connection.begin(call.varint()), reply);
    else if (kind === CALL.lock) reply.u8(Number(await lock(connection, call)));
    else if (kind === CALL.wal) reply.u8(Number(this.#setWalMode(handle, call.u8())));
    else if (kind === CALL.write) await this.#write(handle, call, reply);
    else if (kind === CALL.block) writeBlock(reply, connection.block(call.varint()));
    else reply.raw(connection.read(call.varint(), Math.min(call.varint(), PAGES_MAX)));
  }

  async #open(call: ByteReader, reply: ByteWriter): Promise<void> {
    const release = call.text();
    if (release !== VERSION) {
      const text = `the application imports quorlite ${release}, and its node runs ${VERSION}`;
      throw new QuorliteError('wrong-version', text);
    }
    const databases = this.#databases;
    const path = call.text();
    const access = ACCESS[call.u8()];
    if (access === undefined) throw new QuorliteError('invalid-request', 'Malformed call');
    const name = await databases.find(path, access);
    const handle = this.#handles.take();
    const onOutdated = (): void => this.#handles.setOutdated(handle, true);
    const connection =
      name === null ? databases.read(path, onOutdated) : databases.connect(name, onOutdated);
    this.#opened.set(handle, connection);
    this.#names.set(handle, name ?? path);
    reply.varint(handle).text(name ?? path);
  }

  async #write(handle: number, call: ByteReader, reply: ByteWriter): Promise<void> {
    const timeoutMs = call.varint();
    const isLast = call.u8() === 1;
    const isRecorded = call.u8() === 1;
    const rows = call.blob();
    const part = { isLast, rows: isRecorded ? rows : null, pages: call.raw(call.left) };
    const outcome = await this.#get(handle).write(part, timeoutMs);
    if (outcome.kind !== 'committed' || outcome.view === null) reply.u8(WRITTEN[outcome.kind]);
    else this.#show(handle, outcome.view, reply.u8(WRITTEN.viewed));
  }

  #setWalMode(handle: number, change: number): boolean {
    const { inWalMode } = this.#handles;
    const name = must(this.#names.get(handle), () => `Handle ${handle} has no database`);
    if (change === WAL.on) inWalMode.add(name);
    if (change === WAL.off) inWalMode.delete(name);
    return inWalMode.has(name);
  }

  #show(handle: number, view: PageView, reply: ByteWriter): void {
    const connection = this.#get(handle);
    const hasPage = view.content !== 'same' && view.pageCount > 0;
    const firstPage = hasPage ? connection.read(1, 1) : NO_BYTES;
    writeView(reply, { ...view, firstPage, stalePages: connection.takeStalePages() });
    this.#handles.setOutdated(handle, connection.isOutdated);
  }

  #close(handle: number): void {
    this.#get(handle).release();
    this.#get(handle).close?.();
    this.#opened.delete(handle);
    this.#names.delete(handle);
    this.#handles.free(handle);
  }

  #get(handle: number): DriverConnection {
    const opened = this.#opened.get(handle);
    if (opened === undefined) throw new QuorliteError('invalid-request', 'Malformed call');
    return opened;
  }
}

function readChange(call: ByteReader): FileChange {
  return { from: call.text() || null, to: call.text() || null, removesSource: call.u8() === 1 };
}

async function lock(connection: DriverConnection, call: ByteReader): Promise<boolean> {
  const timeoutMs = call.varint();
  const mayWait = call.u8() === 1;
  if (!mayWait && connection.isLockedOut) throw new QuorliteError('timeout', LOCKED);
  return await connection.lock(timeoutMs);
}

async function* messagesOf(socket: Socket): AsyncGenerator<Buffer> {
  let chunks: Buffer[] = [];
  let length = 0;
  let needed = LENGTH_BYTES;
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    length += chunk.length;
    if (length < needed) continue;
    let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks);
    for (;;) {
      needed = LENGTH_BYTES + (rest.length < LENGTH_BYTES ? 0 : rest.readUInt32LE());
      if (needed > MESSAGE_BYTES_MAX) return;
      if (rest.length < needed) break;
      yield rest.subarray(LENGTH_BYTES, needed);
      rest = rest.subarray(needed);
    }
    chunks = rest.length === 0 ? [] : [rest];
    length = rest.length;
  }
}
