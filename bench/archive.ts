// The requests and bytes between one node and its encrypted archive, in a bucket in memory. These
// are counts, so other work on the machine matters little. `--objects` adds a line for each kind of
// object. Without databases it takes three minutes.
//
//   node bench/archive.ts [--databases 0] [--against COMMIT] [--objects]

import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { bundle } from '../scripts/bundle.ts';
import { checkout } from '../scripts/release/checkout.ts';
import { ROOT } from '../scripts/root.ts';
import { findFreePorts } from '../src/base/net/free-ports.ts';
import { formatNumber, formatTable } from '../src/cli/bench/table.ts';
import type { ArchiveStatus } from '../src/cluster/archive/archiver.ts';
import { Program } from '../test/cluster/program.ts';
import { CREDENTIALS } from '../test/services/seaweed.ts';
import { type BucketRequest, CountingBucket } from './counting-bucket.ts';
import { inTurns } from './tenant-cluster.ts';

const TABLE = 'CREATE TABLE note (id INTEGER PRIMARY KEY, body TEXT)';
const INSERT = "INSERT INTO note (body) VALUES ('a value of ordinary length')";
const METHODS = ['PUT', 'GET', 'HEAD', 'LIST', 'DELETE', 'POST'];
const CLIENTS = 16;
const INSERTS = 100;
const INSERT_PAUSE_MS = 100;

/** The writer checks the archive once in this time. */
const IDLE_MS = 60_000;

/** An archive that is healthy, and has had no upload for so long, is complete. */
const QUIET_MS = 5000;
const POLL_MS = 500;

const ENVIRONMENT = { ...CREDENTIALS, QUORLITE_MACHINE: 'none' };

/** One node at a time, and the bucket that all of them write. */
class Version implements AsyncDisposable {
  readonly name: string;
  readonly bucket: CountingBucket;
  readonly #script: string;
  readonly #folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-archive-bench-'));
  #node: Program | null = null;
  #url = '';

  constructor(name: string, root: string, bucket: CountingBucket) {
    this.name = name;
    this.bucket = bucket;
    this.#script = join(root, 'dist/cli/main.js');
  }

  /** Kills the node, and starts one without data. */
  async start(...flags: string[]): Promise<void> {
    await this.#node?.[Symbol.asyncDispose]();
    const [http, peer] = await findFreePorts(2);
    const data = `--data=${join(this.#folder.path, crypto.randomUUID())}`;
    const addresses = [`--http=127.0.0.1:${http}`, `--peer=127.0.0.1:${peer}`];
    const archive = [`--archive=${this.bucket.url}`, `--archive-key=${'k'.repeat(32)}`];
    const args = ['serve', data, ...addresses, ...archive, '--log-level=warn', ...flags];
    this.#url = `http://127.0.0.1:${http}`;
    this.#node = new Program(args, '', { script: this.#script, env: ENVIRONMENT });
    while (!(await fetch(`${this.#url}/readyz`).catch(() => null))?.ok) await this.#wait(POLL_MS);
  }

  async post(path: string, body: unknown): Promise<string> {
    const headers = { 'content-type': 'application/json' };
    const request = { method: 'POST', headers, body: JSON.stringify(body) };
    const response = await fetch(this.#url + path, request);
    const text = await response.text();
    assert.ok(response.ok && !text.includes('"error"'), text);
    return text;
  }

  async untilArchived(): Promise<void> {
    for (;;) {
      const before = this.bucket.requests.length;
      await this.#wait(QUIET_MS);
      const response = await fetch(`${this.#url}/status?key=archive`);
      const { isHealthy, lagMs } = (await response.json()) as ArchiveStatus;
      const hasUploaded = this.bucket.requests.slice(before).some(({ method }) => method === 'PUT');
      if (isHealthy && lagMs === 0 && !hasUploaded) return;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#node?.[Symbol.asyncDispose]();
    process.stderr.write(this.#node?.stderr.slice(-2000) ?? '');
    this.bucket[Symbol.dispose]();
    this.#folder.remove();
  }

  async #wait(ms: number): Promise<void> {
    await pause(ms);
    assert.ok(this.#node?.isRunning, `The node of ${this.name} has stopped`);
  }
}

const { values: options } = parseArgs({
  options: {
    databases: { type: 'string', default: '0' },
    against: { type: 'string' },
    objects: { type: 'boolean', default: false },
  },
});
const count = Number(options.databases);
await bundle();
const roots = new Map([['this tree', ROOT]]);
if (options.against !== undefined) roots.set(options.against, await checkout(options.against));
await using stack = new AsyncDisposableStack();
const versions: Version[] = [];
for (const [name, root] of roots)
  versions.push(stack.use(new Version(name, root, await CountingBucket.start())));

await measure(`start, and create ${count} databases`, create);
await measure('an idle minute', () => pause(IDLE_MS));
await measure(`${INSERTS} inserts, ten a second`, insert);
await measure('restore, and upload again', restore);
await measure('an idle minute after that', () => pause(IDLE_MS));

async function create(version: Version): Promise<void> {
  await version.start();
  await version.post('/db/execute', [TABLE]);
  await inTurns(count, CLIENTS, async (at) => {
    await version.post(`/databases/tenant${at}/create`, {});
    await version.post(`/db/execute?transaction&db=tenant${at}`, [TABLE, INSERT]);
  });
  await version.untilArchived();
}

async function insert(version: Version): Promise<void> {
  for (let left = INSERTS; left > 0; left--)
    await Promise.all([version.post('/db/execute', [INSERT]), pause(INSERT_PAUSE_MS)]);
  await version.untilArchived();
}

async function restore(version: Version): Promise<void> {
  await version.start(`--restore-from=${version.bucket.url}`);
  await version.untilArchived();
  const rows = await version.post('/db/query', ['SELECT count(*) FROM note']);
  assert.ok(rows.includes(`[[${INSERTS}]]`), rows);
}

/** Does the work on all versions at the same time, and prints a table of their requests. */
async function measure(title: string, work: (version: Version) => Promise<void>): Promise<void> {
  for (const { bucket } of versions) bucket.requests.length = 0;
  await Promise.all(versions.map(work));
  const head = [title, ...METHODS, 'kB up', 'kB down', 'objects', 'kB stored'];
  console.log(`${formatTable(head, versions.flatMap(rowsOf))}\n`);
}

function rowsOf({ name, bucket: { requests, objects } }: Version): string[][] {
  const stored = [String(objects.size), kilobytesOf(objects.values().map(({ length }) => length))];
  const kinds = options.objects ? [...Map.groupBy(requests, kindOf)] : [];
  return [
    [name, ...cellsOf(requests), ...stored],
    ...kinds.map(([kind, some]) => [`  ${kind}`, ...cellsOf(some)]),
  ];
}

/** Returns the name of a request's object, without ids and numbers. */
function kindOf({ name }: BucketRequest): string {
  return name.replaceAll(/\/[\da-f]{8}[^/]*/g, '/…');
}

function cellsOf(requests: readonly BucketRequest[]): string[] {
  return [
    ...METHODS.map((one) => String(requests.filter(({ method }) => method === one).length)),
    kilobytesOf(requests.values().map(({ sentBytes }) => sentBytes)),
    kilobytesOf(requests.values().map(({ receivedBytes }) => receivedBytes)),
  ];
}

function kilobytesOf(sizes: IteratorObject<number>): string {
  return formatNumber(sizes.reduce((sum, bytes) => sum + bytes, 0) / 1000, 1);
}
