// Tier: service

// The scenarios of test/fault/branches.test.ts, with a real S3 server.

import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';

import type { S3Client } from '../../src/cluster/objects/s3.ts';
import { BRANCH_SCENARIOS, FULL_STORAGE_SCENARIO } from '../fault/branch-scenarios.ts';
import { type ArchiveStorage, BranchSite, type Stages } from '../fault/branch-site.ts';
import { CREDENTIALS, Seaweed } from './seaweed.ts';

const PREFIX = 'branches/';
const { signal } = new AbortController();

/** A prefix in a bucket. The nodes reach it through a proxy, which can be down or full. */
class Bucket implements ArchiveStorage, Disposable {
  readonly #endpoint: string;
  readonly #client: S3Client;
  readonly #proxy = createServer((incoming, response) => this.#forward(incoming, response));
  #isDown = false;
  #objectBytesMax = Infinity;

  constructor(seaweed: Seaweed) {
    this.#endpoint = seaweed.endpoint;
    this.#client = seaweed.client('plain');
  }

  /** Call `listen` first. */
  get url(): string {
    const { port } = this.#proxy.address() as AddressInfo;
    return `s3://plain/${PREFIX}?endpoint=http://127.0.0.1:${port}`;
  }

  async listen(): Promise<void> {
    await once(this.#proxy.listen(0, '127.0.0.1'), 'listening');
  }

  async names(): Promise<string[]> {
    const pages = await Array.fromAsync(this.#client.list(PREFIX, '', signal));
    return pages.flat().map((name) => name.slice(PREFIX.length));
  }

  async get(name: string): Promise<Uint8Array> {
    return (await this.#client.send({ method: 'GET', name: PREFIX + name }, signal)).body;
  }

  async put(name: string, body: Uint8Array): Promise<void> {
    await this.#client.send({ method: 'PUT', name: PREFIX + name, body }, signal);
  }

  async empty(): Promise<void> {
    for (const name of await this.names())
      await this.#client.send({ method: 'DELETE', name: PREFIX + name }, signal);
  }

  interrupt(): Disposable {
    this.#isDown = true;
    return { [Symbol.dispose]: () => (this.#isDown = false) };
  }

  leaveRoom(bytes: number): Disposable {
    this.#objectBytesMax = bytes;
    return { [Symbol.dispose]: () => (this.#objectBytesMax = Infinity) };
  }

  [Symbol.dispose](): void {
    this.#proxy.close().closeAllConnections();
  }

  /** The header `host` stays, because the signature covers it. */
  #forward(incoming: IncomingMessage, response: ServerResponse): void {
    const { method, url, headers } = incoming;
    if (this.#isDown || Number(headers['content-length'] ?? 0) > this.#objectBytesMax) {
      const status = this.#isDown ? 503 : 507;
      incoming.resume().once('end', () => response.writeHead(status).end());
      return;
    }
    const outgoing = request(`${this.#endpoint}${url}`, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    outgoing.on('error', () => response.destroy());
    incoming.on('error', () => outgoing.destroy()).pipe(outgoing);
  }
}

Object.assign(process.env, CREDENTIALS);
const stack = new AsyncDisposableStack();
after(() => stack.disposeAsync());
const bucket = stack.use(new Bucket(stack.use(await Seaweed.start())));
await bucket.listen();
const site = stack.use(await BranchSite.create(bucket));
let stages: Promise<Stages> | null = null;

for (const { name, play } of [...BRANCH_SCENARIOS, FULL_STORAGE_SCENARIO])
  test(name, async () => {
    stages ??= site.makeStages();
    await play(site, await stages);
  });
