import { readRows } from '../../src/cli/ask.ts';
import type { NodeSpec } from '../../src/cli/processes.ts';
import { Connection } from '../load/connection.ts';
import { get, post } from '../workloads/requests.ts';
import { ask } from './testbed.ts';

const SELECT = 'SELECT version, value FROM object WHERE id = 1';
const UPDATE = 'UPDATE object SET version = version + 1, value = hex(randomblob(250)) WHERE id = 1';
const FOUND = Buffer.from('"values":[[');
const CHANGED = Buffer.from('"rows_affected":1');

/**
 * A connection that sends one request at a time. A request resolves with an error message, or with
 * null on success.
 */
export interface Client extends Disposable {
  read(): Promise<string | null>;
  /** Updates the test row. If `version` is given, fails unless the row has that version. */
  write(version?: number): Promise<string | null>;
}

/** Connects to a node. */
export async function openClient(node: NodeSpec): Promise<Client> {
  const { hostname: host, port } = new URL(ask(node).url);
  const target = { host, port: Number(port) };
  const read = get(target, `/db/query?level=linearizable&q=${encodeURIComponent(SELECT)}`);
  const write = post(target, '/db/execute', [[UPDATE]]);
  let pending: { expected: Buffer; resolve: (failure: string | null) => void } | null = null;
  let broken: string | null = null;
  const end = (reason: string): void => {
    broken = reason;
    pending?.resolve(reason);
  };
  const connection = await Connection.open(target, {
    onAnswer: ({ body }) => pending?.resolve(body.includes(pending.expected) ? null : String(body)),
    onFailure: ({ message }) => end(message),
  });
  const send = (request: Buffer, expected: Buffer): Promise<string | null> =>
    new Promise((resolve) => {
      pending = { expected, resolve };
      if (broken === null) connection.send(request);
      else resolve(broken);
    });
  const testAndSet = (version: number): Buffer =>
    post(target, '/db/execute', [[`${UPDATE} AND version = ?`, version]]);
  return {
    read: () => send(read, FOUND),
    write: (version) => send(version === undefined ? write : testAndSet(version), CHANGED),
    [Symbol.dispose]() {
      connection.close();
      end('The client was closed');
    },
  };
}

/** Reads the version of the test row. Each write increments it, so it counts the writes so far. */
export async function readVersion(node: NodeSpec): Promise<number> {
  return (await readRows(ask(node), 'linearizable', [SELECT]))[0]?.[0]?.[0] ?? NaN;
}
