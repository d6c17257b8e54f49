/** Makes file calls, one job at a time. The floor's two other nodes are such processes too. */

import { execFileSync } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import { crc32 } from 'node:zlib';

import { assert, unreachable } from '../../../src/base/pure/assert.ts';

/** What a client does. A file is synced before it is closed. */
export type ClientAction =
  /** Makes a file in the directory. With `copyTo`, it also sends it to the floor's other nodes. */
  | { readonly kind: 'write'; readonly bytes: number; readonly copyTo: readonly number[] }
  /** Reads all files of the directory, which must have so many bytes. */
  | { readonly kind: 'read'; readonly bytes: number }
  | { readonly kind: 'commit' | 'readdir' }
  | { readonly kind: 'untar'; readonly archive: string }
  /** Begins to store what arrives at a port, as a node of the floor. */
  | { readonly kind: 'receive'; readonly port: number };

/** A client repeats the action at least `count` times, and for at least `ms`. */
export interface ClientJob {
  readonly action: ClientAction;
  readonly directory: string;
  readonly count: number;
  readonly ms: number;
}

/** How often a client has repeated its action, and how long that took. */
export interface ClientResult {
  readonly count: number;
  readonly ms: number;
  readonly p99Ms: number;
}

const HOST = '127.0.0.1';
const WRITE_BYTES = 65_536;

/** No compression finds a repetition at this distance. */
const NOISE = randomBytes(32 * 2 ** 20);
let noiseAt = 0;

process.on('disconnect', () => process.exit());
process.on('message', (job) => void repeat(job as ClientJob).then((done) => process.send?.(done)));

async function repeat(job: ClientJob): Promise<ClientResult> {
  using stack = new DisposableStack();
  fs.mkdirSync(job.directory, { recursive: true });
  const act = prepare(job, stack);
  const times: number[] = [];
  const beganAt = performance.now();
  let now = beganAt;
  while (times.length < job.count || now - beganAt < job.ms) {
    const before = now;
    await act();
    now = performance.now();
    times.push(now - before);
  }
  const p99Ms = Number(times.sort((a, b) => a - b)[Math.ceil(0.99 * times.length) - 1]);
  return { count: times.length, ms: now - beganAt, p99Ms };
}

function prepare({ action, directory }: ClientJob, stack: DisposableStack): () => unknown {
  switch (action.kind) {
    case 'write':
      return () => write(`${directory}/${randomUUID()}`, action);
    case 'read':
      return () => assert(read(directory) === action.bytes, () => `${directory} lacks bytes`);
    case 'commit':
      return committerOf(stack.use(new DatabaseSync(`${directory}/app.db`)));
    case 'readdir':
      return () => fs.readdirSync(directory);
    case 'untar':
      return () => execFileSync('tar', ['xf', action.archive, '-C', directory]);
    case 'receive': {
      const server = createServer({ allowHalfOpen: true }, (socket) => receive(socket, directory));
      return () => once(server.listen(action.port, HOST), 'listening');
    }
    default:
      return unreachable(action);
  }
}

async function write(
  path: string,
  { bytes, copyTo }: Extract<ClientAction, { kind: 'write' }>,
): Promise<void> {
  const sockets = copyTo.map((port) => connect({ port, host: HOST, noDelay: true }).resume());
  const file = fs.openSync(path, 'w');
  for (let left = bytes; left > 0; left -= WRITE_BYTES) {
    const piece = NOISE.subarray(noiseAt, noiseAt + Math.min(left, WRITE_BYTES));
    noiseAt = (noiseAt + WRITE_BYTES) % NOISE.length;
    if (sockets.length > 0) crc32(piece);
    for (const socket of sockets) if (!socket.write(piece)) await once(socket, 'drain');
    fs.writeFileSync(file, piece);
  }
  const stored = sockets.map((socket) => once(socket, 'end'));
  await Promise.all(sockets.map((socket) => once(socket.end(), 'finish')));
  fs.fsyncSync(file);
  fs.closeSync(file);
  await Promise.all(stored);
}

function receive(socket: Socket, directory: string): void {
  const file = fs.openSync(`${directory}/${randomUUID()}`, 'w');
  socket.on('data', (piece: Buffer) => {
    crc32(piece);
    fs.writeFileSync(file, piece);
  });
  socket.on('end', () => {
    fs.fsyncSync(file);
    fs.closeSync(file);
    socket.end();
  });
}

function read(directory: string): number {
  const buffer = Buffer.alloc(2 * WRITE_BYTES);
  let bytes = 0;
  for (const name of fs.readdirSync(directory)) {
    const file = fs.openSync(`${directory}/${name}`, 'r');
    for (let count = 1; count > 0; bytes += count) count = fs.readSync(file, buffer);
    fs.closeSync(file);
  }
  return bytes;
}

function committerOf(db: DatabaseSync): () => unknown {
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
    CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, v)`);
  const insert = db.prepare('INSERT INTO t (v) VALUES (randomblob(100))');
  insert.run();
  return () => insert.run();
}
