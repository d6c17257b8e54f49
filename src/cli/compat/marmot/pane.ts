import { hash, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { parseAddress } from '../../../base/pure/address.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { Address } from '../../../base/pure/ids.ts';
import { listenError } from '../../../base/pure/listen-error.ts';
import type { AssembledNode } from '../../../node/assemble.ts';
import {
  candidatesOf,
  leadersOf,
  spreadLeaders,
} from '../../../programs/sidecar/cluster/leaders.ts';
import {
  createShards,
  shardName,
  shardNames,
  STEP_MS,
} from '../../../programs/sidecar/cluster/node-shards.ts';
import { SHARDS_MAX } from '../../../programs/sidecar/cluster/shards.ts';
import { restore } from '../../../programs/sidecar/restore.ts';

/** Size limit of an uploaded dump, which is buffered in memory. */
const DUMP_MIB_MAX = 512;

type Databases = AssembledNode['databases'];

interface Call {
  readonly databases: Databases;
  readonly request: IncomingMessage;
  /** The path of the application's SQLite file. */
  readonly path: string;
  /** The shard number from the URL. Marmot calls a shard a cluster, and counts from 1. */
  readonly cluster: number;
  readonly node: string;
}

const ROUTES: readonly (readonly [RegExp, (call: Call) => Promise<unknown>])[] = [
  [/^GET \/start\/cluster\/(\d+)\/mode\/\w+$/, start],
  [/^GET \/move\/cluster\/(\d+)\/node\/([^/]+)$/, move],
  [/^GET \/add\/cluster\/(\d+)\/node\/([^/]+)$/, add],
  [/^GET \/shuffle$/, shuffle],
  [/^GET \/info$/, info],
  [/^GET \/restore$/, snapshot],
  [/^POST \/restore$/, upload],
];

/**
 * Implements Marmot's HTTP admin API, which Marmot calls the control pane. As in Marmot, responses
 * are JSON and errors have status 500.
 */
export class ControlPane {
  readonly #options: { readonly key: string; readonly path: string };
  readonly #server = createServer((request, response) => void this.#answer(request, response));
  #databases: Databases | null = null;

  /** Clients must send `key` as their Authorization header. An empty key rejects everyone. */
  constructor(options: { readonly key: string; readonly path: string }) {
    this.#options = options;
    this.#server.maxConnections = 64;
  }

  /**
   * Starts listening.
   *
   * @throws {QuorliteError} `address` if the address cannot be used
   */
  async listen(address: Address): Promise<void> {
    await once(this.#server.listen({ ...parseAddress(address) }), 'listening').catch(
      (error: unknown) => {
        throw listenError('clients', address, error);
      },
    );
  }

  /** Starts serving requests with the databases of `node`. */
  serve(node: AssembledNode): void {
    this.#databases = node.databases;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [status, body] = await this.#route(request).catch(
      (error: unknown) => [500, messageOf(error)] as const,
    );
    if (status === 401) response.setHeader('WWW-Authenticate', 'Basic');
    response.writeHead(status, { 'Content-Type': 'application/json; charset=utf-8' });
    response.end(JSON.stringify(body));
  }

  async #route(request: IncomingMessage): Promise<readonly [status: number, body: unknown]> {
    const { key, path } = this.#options;
    const digest = (text: string): Buffer => hash('sha256', text, 'buffer');
    if (key === '' || !timingSafeEqual(digest(key), digest(request.headers.authorization ?? '')))
      return [401, 'The Authorization header must equal the environment variable AUTH_KEY'];
    // Reject requests that another site triggers in a browser (cross-site request forgery), because
    // the browser may add the user's Authorization header to them. Checking Sec-Fetch-Site is not
    // enough: browsers omit that header over plain HTTP, except to localhost. So also reject any
    // request with an Origin header, which browsers send with every POST.
    const { origin, 'sec-fetch-site': site = '' } = request.headers;
    if (origin !== undefined || /^(?:cross|same)-site$/.test(site))
      return [403, 'Cross-origin requests from browsers are refused'];
    // A GET from another site's page has neither header over plain HTTP. So a browser may change
    // something only if it says that the user entered the address. Pages cannot set User-Agent.
    const agent = request.headers['user-agent'] ?? '';
    const isBrowser = agent.startsWith('Mozilla/') && !agent.includes('PowerShell');
    if (isBrowser && site !== 'none' && request.url !== '/info')
      return [403, 'A page of another site may have sent this request. Send it with curl'];
    const databases = this.#databases;
    if (databases === null) return [503, 'This node is still starting'];
    for (const [pattern, handle] of ROUTES) {
      const [found, cluster, node = ''] =
        pattern.exec(`${request.method} ${request.url?.split('?')[0]}`) ?? [];
      if (found !== undefined)
        return [200, await handle({ databases, request, path, cluster: Number(cluster), node })];
    }
    return [404, 'Unknown path. The routes are /start, /move, /add, /shuffle, /info and /restore'];
  }
}

/**
 * Handles /start by creating shards. Marmot lets the request choose the members of a shard. That
 * choice is ignored here, because all nodes belong to all shards.
 */
async function start({ databases, cluster }: Call): Promise<true> {
  if (cluster < 1 || cluster > SHARDS_MAX)
    throw new Error(`The cluster (shard) number in the URL must be from 1 to ${SHARDS_MAX}`);
  await createShards(databases, cluster);
  return true;
}

async function move({ databases, cluster, node }: Call): Promise<true> {
  if (!(await candidatesOf(databases)).includes(node))
    throw new Error(`Node ${node} is unreachable or is not a voter`);
  await databases.configure(shardName(cluster - 1), { shardLeader: node }, STEP_MS);
  await spreadNow(databases);
  return true;
}

/**
 * Handles /add. It only checks that the node is already a member, because a node is added to all
 * shards automatically when it joins the cluster.
 */
async function add({ databases, cluster, node }: Call): Promise<true> {
  const members = await (await databases.find(shardName(cluster - 1))).nodes(0);
  if (members.some(({ id }) => id === node)) return true;
  const list = members.map(({ id, peerAddress }) => `${id}@${peerAddress}`).join();
  throw new Error(`Node ${node} has not joined yet. Start it with -bootstrap ${list}`);
}

async function shuffle(call: Call): Promise<unknown> {
  const { databases } = call;
  for (const { name, settings } of await databases.list(STEP_MS))
    if (settings.shardLeader !== '') await databases.configure(name, { shardLeader: '' }, STEP_MS);
  await spreadNow(databases);
  return info(call);
}

async function spreadNow(databases: Databases): Promise<void> {
  await spreadLeaders(databases).catch(() => {
    // Ignore the failure. Either a leadership transfer is already in progress, or the cluster
    // leader will rebalance the shard leaders in the background.
  });
}

async function info({ databases }: Call): Promise<unknown> {
  const leaders = await leadersOf(databases);
  const shown = (id: string | null) => (/^\d+$/.test(id ?? '') ? Number(id) : id);
  return Object.fromEntries(leaders.map((id, shard) => [shard + 1, shown(id)]));
}

async function snapshot({ databases }: Call): Promise<number> {
  for (const name of shardNames(databases)) await (await databases.find(name)).compact();
  return databases.main.status().appliedIndex;
}

async function upload({ request, path }: Call): Promise<true> {
  if (!(Number(request.headers['content-length']) <= DUMP_MIB_MAX * 2 ** 20))
    throw new Error(`The request needs a Content-Length of at most ${DUMP_MIB_MAX} MiB`);
  const headers = { 'Content-Type': request.headers['content-type'] ?? '' };
  // formData() is deprecated on servers because it reads the whole body into memory.
  // oxlint-disable-next-line typescript/no-deprecated -- the size of the body was checked above
  const field = (await new Response(request, { headers }).formData()).get('dump');
  if (!(field instanceof Blob)) throw new Error('Send a SQLite file as the form field "dump"');
  const directory = await mkdtemp(join(tmpdir(), 'quorlite-dump-'));
  try {
    const dump = join(directory, 'dump.db');
    await writeFile(dump, field.stream());
    await restore({ path, dump });
    return true;
  } finally {
    await rm(directory, { recursive: true });
  }
}
