/**
 * The subset of dqlite's wire protocol that transactions need: https://dqlite.io/docs/protocol. A
 * message consists of little-endian 8-byte words: a header (body length and type), then the body.
 */
import { connect, type Socket } from 'node:net';

import type { Target } from '../load/connection.ts';
import { LockedError, type SqlClient, type Statement } from './increment.ts';

const REQUEST = { leader: 0, open: 3, prepare: 4, exec: 5, query: 6, cluster: 16 } as const;
const FAILURE = 0;
const WORD = 8;
const VERSION = 1;
const INTEGER = 1;
/** The format number that makes dqlite include each member's role when it lists the cluster. */
const WITH_ROLES = 1;
/** SQLite's result code for "database is locked". It is the lowest byte of dqlite's error code. */
const SQLITE_BUSY = 5;

/** The membership of a dqlite cluster. */
export interface DqliteCluster {
  /** The leader's address. */
  readonly leader: string;
  readonly members: number;
  readonly voters: number;
}

/** A connection to dqlite that caches prepared statements. */
export class DqliteClient implements SqlClient {
  readonly #socket: Socket;
  readonly #statements = new Map<string, Promise<Buffer>>();
  #received: Buffer = Buffer.alloc(0);
  #waiting: PromiseWithResolvers<Buffer> | null = null;
  #failure: Error | null = null;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (bytes: Buffer) => this.#take(bytes));
    socket.on('error', (error) => this.#fail(error));
    socket.on('close', () => this.#fail(new Error('dqlite closed the connection')));
    socket.write(words(VERSION));
  }

  /** Connects and opens the database. `target` must be the leader. */
  static async open(target: Target): Promise<DqliteClient> {
    const client = new DqliteClient(connect({ ...target, noDelay: true }));
    await client.#request(REQUEST.open, text('bench'), words(0), text('volatile'));
    return client;
  }

  /** Returns a node's view of the cluster, or null while the node is starting. */
  static async clusterOf(target: Target): Promise<DqliteCluster | null> {
    const client = new DqliteClient(connect({ ...target, noDelay: true }));
    try {
      const list = await client.#request(REQUEST.cluster, words(WITH_ROLES));
      const members = Number(list.readBigUInt64LE());
      let voters = 0;
      for (let at = WORD, left = members; left > 0; left--) {
        at = endOfText(list, at + WORD);
        if (list.readBigUInt64LE(at) === 0n) voters++;
        at += WORD;
      }
      const leader = await client.#request(REQUEST.leader, words(0));
      const address = leader.toString('latin1', WORD, leader.indexOf(0, WORD));
      return address === '' ? null : { leader: address, members, voters };
    } catch {
      // The node refuses connections while it is starting.
      return null;
    } finally {
      client.close();
    }
  }

  async ask(...statements: readonly Statement[]): Promise<number> {
    let value = 0;
    for (const [sql, ...parameters] of statements) {
      const statement = await this.#prepare(sql);
      const types = Buffer.alloc(parameters.length === 0 ? 0 : WORD);
      if (types.length > 0) types.fill(INTEGER, 1, 1 + parameters.length)[0] = parameters.length;
      const isQuery = sql.startsWith('SELECT');
      const type = isQuery ? REQUEST.query : REQUEST.exec;
      const answer = await this.#request(type, statement, types, words(...parameters));
      // Skip the column count, the column name and the row's types to reach the first value.
      if (isQuery) value = Number(answer.readBigInt64LE(endOfText(answer, WORD) + WORD));
    }
    return value;
  }

  close(): void {
    this.#failure = new Error('The connection is closed');
    this.#socket.destroy();
  }

  /** Prepares `sql` once. Returns the database id and statement id, encoded for requests. */
  #prepare(sql: string): Promise<Buffer> {
    const known = this.#statements.get(sql);
    if (known !== undefined) return known;
    const prepared = this.#request(REQUEST.prepare, words(0), text(sql));
    const name = prepared.then((answer) => Buffer.from(answer.subarray(0, WORD)));
    this.#statements.set(sql, name);
    return name;
  }

  /** Sends a request and returns the response body. */
  async #request(type: number, ...body: readonly Buffer[]): Promise<Buffer> {
    if (this.#failure !== null) throw this.#failure;
    const head = Buffer.alloc(WORD);
    const message = Buffer.concat([head, ...body]);
    message.writeUInt32LE(message.length / WORD - 1);
    message[4] = type;
    this.#waiting = Promise.withResolvers();
    this.#socket.write(message);
    return this.#waiting.promise;
  }

  #take(bytes: Buffer): void {
    this.#received = Buffer.concat([this.#received, bytes]);
    if (this.#received.length < WORD) return;
    const end = WORD * (1 + this.#received.readUInt32LE());
    if (this.#received.length < end) return;
    const type = this.#received[4];
    const body = this.#received.subarray(WORD, end);
    this.#received = this.#received.subarray(end);
    if (type === FAILURE) this.#waiting?.reject(failureOf(body));
    else this.#waiting?.resolve(body);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#waiting?.reject(error);
  }
}

function failureOf(body: Buffer): Error {
  const message = `dqlite: ${body.toString('utf8', WORD, body.indexOf(0, WORD))}`;
  return body[0] === SQLITE_BUSY ? new LockedError(message) : new Error(message);
}

function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(WORD * values.length);
  for (const [at, value] of values.entries()) bytes.writeBigInt64LE(BigInt(value), WORD * at);
  return bytes;
}

/** Encodes a zero-terminated string, padded to a multiple of 8 bytes. */
function text(value: string): Buffer {
  const bytes = Buffer.alloc(WORD * Math.ceil((value.length + 1) / WORD));
  bytes.write(value, 'latin1');
  return bytes;
}

function endOfText(body: Buffer, start: number): number {
  return WORD * Math.ceil((body.indexOf(0, start) + 1) / WORD);
}
