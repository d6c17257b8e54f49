/**
 * A server that makes the system calls that a request needs, and nothing else. It parses no HTTP
 * and runs no SQL. Each chunk from a client counts as one request, which holds for small requests
 * in a closed loop on the loopback interface.
 */
import { fdatasyncSync, fsyncSync, openSync, writeSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** Starts the server. It is the leader if it has followers. The answer is its port. */
export interface FloorQuestion {
  readonly journal: string;
  readonly followerPorts: readonly number[];
}

type Append = (bytes: Buffer) => void;

const HOST = '127.0.0.1';
const JOURNAL_BYTES = 16 * 2 ** 20;
/** The approximate size of a real log entry, and what each insert adds to it. */
const ENTRY_BYTES = 100;
const INSERT_BYTES = 40;
/** An acknowledgement is a double: the number of bytes that the follower has synced. */
const ACKNOWLEDGEMENT_BYTES = 8;
const WRITE_PREFIX = 'POST /db/execute';
const WRITTEN = answerOf('{"results":[{"last_insert_id":1,"rows_affected":1}]}');
const READ = answerOf('{"results":[{"columns":["id","name"],"values":[[1,"name 1"]]}]}');

// Ctrl-C signals the whole process group. Ignore it, because the parent stops this process.
process.on('SIGINT', () => undefined).on('disconnect', () => process.exit());
process.once('message', (question) => {
  const { journal, followerPorts } = question as FloorQuestion;
  const append = openJournal(journal);
  const serve = followerPorts.length === 0 ? follow(append) : lead(append, followerPorts);
  const server = createServer({ noDelay: true }, (socket) => {
    // The load generator resets its connections at the end of a measurement.
    serve(socket.on('error', () => socket.destroy()));
  });
  server.listen(0, HOST, () => process.send?.((server.address() as AddressInfo).port));
});

/** Like a real journal, the file has its full size from the start, so a sync writes no metadata. */
function openJournal(path: string): Append {
  const descriptor = openSync(path, 'w');
  writeSync(descriptor, Buffer.alloc(JOURNAL_BYTES));
  fsyncSync(descriptor);
  let at = 0;
  return (bytes) => {
    if (at + bytes.length > JOURNAL_BYTES) at = 0;
    at += writeSync(descriptor, bytes, 0, bytes.length, at);
    fdatasyncSync(descriptor);
  };
}

function follow(append: Append): (leader: Socket) => void {
  let synced = 0;
  return (leader) =>
    leader.on('data', (bytes: Buffer) => {
      append(bytes);
      synced += bytes.length;
      const acknowledgement = Buffer.alloc(ACKNOWLEDGEMENT_BYTES);
      acknowledgement.writeDoubleLE(synced);
      leader.write(acknowledgement);
    });
}

/** The writes of one turn share an entry. They are answered when one follower has synced it too. */
function lead(append: Append, ports: readonly number[]): (client: Socket) => void {
  const readers: Socket[] = [];
  const writers: Socket[] = [];
  const entries: { readonly end: number; readonly clients: readonly Socket[] }[] = [];
  let sent = 0;
  const onAcknowledgement = (bytes: Buffer): void => {
    const synced = bytes.readDoubleLE(bytes.length - ACKNOWLEDGEMENT_BYTES);
    while ((entries[0]?.end ?? Infinity) <= synced)
      for (const client of entries.shift()?.clients ?? []) client.write(WRITTEN);
  };
  const followers = ports.map((port) =>
    connect({ host: HOST, port, noDelay: true })
      .on('data', onAcknowledgement)
      .on('error', () => process.exit(1)),
  );
  const endTurn = (): void => {
    for (const client of readers.splice(0)) client.write(READ);
    if (writers.length === 0) return;
    const entry = Buffer.alloc(ENTRY_BYTES + INSERT_BYTES * writers.length);
    for (const follower of followers) follower.write(entry);
    append(entry);
    sent += entry.length;
    entries.push({ end: sent, clients: writers.splice(0) });
  };
  let clients = 0;
  return (client) => {
    clients++;
    client.once('close', () => clients--);
    client.on('data', (bytes: Buffer) => {
      const isWrite = bytes.toString('latin1', 0, WRITE_PREFIX.length) === WRITE_PREFIX;
      // A single client is served fastest at once, and many at the end of the turn.
      if (!isWrite && clients === 1) client.write(READ);
      else {
        if (readers.length + writers.length === 0) setImmediate(endTurn);
        (isWrite ? writers : readers).push(client);
      }
    });
  };
}

function answerOf(body: string): Buffer {
  return Buffer.from(`HTTP/1.1 200 OK\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
}
