import { silentLogger } from '../../base/pure/logger.ts';
import type { UserDirectory } from '../../cluster/users/directory.ts';
import { Users } from '../../cluster/users/users.ts';
import { DEFAULT_WRITE_QUEUE } from '../../sqlite/request/write-queue-options.ts';
import { HttpServer, type HttpServerOptions } from '../server.ts';
import { databasesOf, FakeDatabase } from './fake-database.suite.ts';
import { DEFAULT_HTTP_LIMITS, type HttpLimits } from './limits.ts';
import { RawClient } from './raw-client.suite.ts';

/** A test server backed by a `FakeDatabase`. */
export interface Setup extends AsyncDisposable {
  readonly database: FakeDatabase;
  readonly server: HttpServer;
  connect(): Promise<RawClient>;
  /** Resolves once the server has read everything sent to it so far. */
  arrived(): Promise<void>;
}

const none = (): Promise<never> => Promise.reject(new Error('There is no catalog'));
const NO_USERS: UserDirectory = {
  list: none,
  add: none,
  set: none,
  remove: none,
  addToken: none,
  removeToken: none,
};

/** Default server options for tests. */
export const PLAIN_OPTIONS: Omit<HttpServerOptions, 'databases'> = {
  logger: silentLogger,
  version: '0.1.0',
  directory: NO_USERS,
  sections: () => ({}),
  backupCounts: () => null,
  hosts: [],
  allowOrigin: null,
  users: new Users([]),
  writeQueue: DEFAULT_WRITE_QUEUE,
  tls: null,
  limits: DEFAULT_HTTP_LIMITS,
};

/** Starts a test server. Disposing it also closes its clients. */
export async function setUp(
  limits: Partial<HttpLimits> = {},
  options: Partial<HttpServerOptions> = {},
): Promise<Setup> {
  const database = new FakeDatabase();
  const server = new HttpServer({
    ...PLAIN_OPTIONS,
    ...options,
    databases: databasesOf(database),
    limits: { ...DEFAULT_HTTP_LIMITS, ...limits },
  });
  await server.listen('127.0.0.1:0');
  const clients: RawClient[] = [];
  const connect = async (): Promise<RawClient> => {
    const client = await RawClient.connect(server.address);
    clients.push(client);
    return client;
  };
  return {
    database,
    server,
    connect,
    async arrived() {
      for (let trips = 0; trips < 3; trips++) {
        const client = await connect();
        client.write('GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n');
        await client.answer();
      }
    },
    async [Symbol.asyncDispose]() {
      for (const client of clients) await client[Symbol.asyncDispose]();
      await server.stop(5_000);
    },
  };
}

/** Builds a raw POST request. `fields` holds extra header lines, each ending in CRLF. */
export function post(body: string, fields = '', target = '/db/execute'): string {
  const length = `Content-Length: ${Buffer.byteLength(body)}`;
  return `POST ${target} HTTP/1.1\r\nHost: a\r\n${length}\r\n${fields}\r\n${body}`;
}

/** Sends a GET request with `fetch` and returns the status and body. */
export async function get(setup: Setup, path: string): Promise<{ status: number; text: string }> {
  const response = await fetch(`http://${setup.server.address}${path}`);
  return { status: response.status, text: await response.text() };
}
