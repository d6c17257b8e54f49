// Tier: service

// Real processes and a real S3 server, behind a proxy that differs from S3 as some services do.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { after, test } from 'node:test';

import { runAndListen } from '../../src/cli/run.suite.ts';
import { listingOf } from '../../src/cluster/objects/s3.suite.ts';
import { S3Error, type S3Request } from '../../src/cluster/objects/s3.ts';
import { pollAnswer } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { ArchivedNode } from '../fault/archived-node.ts';
import { CREDENTIALS, Seaweed } from './seaweed.ts';

Object.assign(process.env, CREDENTIALS);
const seaweed = await Seaweed.start();
const client = seaweed.client('plain');
const { signal } = new AbortController();
const overwritten: string[] = [];

async function namesIn(prefix: string, start = ''): Promise<string[]> {
  return (await Array.fromAsync(client.list(prefix, start, signal))).flat();
}

/** Lists three names a page, ordered by their hashes, as a service does that encrypts its names. */
async function listByHash(query: URLSearchParams): Promise<string> {
  const hash = (name: string): string => createHash('md5').update(name).digest('hex');
  const start = query.get('continuation-token') ?? query.get('start-after');
  const names = (await namesIn(query.get('prefix') ?? ''))
    .filter((name) => start === null || hash(name) > hash(start))
    .sort((a, b) => hash(a).localeCompare(hash(b)));
  return listingOf(names.slice(0, 3), names.length > 3 ? names[2] : undefined);
}

/** The first part of an object's name says how the service behaves. */
async function answer(request: IncomingMessage): Promise<[number, Uint8Array | string]> {
  const { pathname, search, searchParams } = new URL(request.url ?? '', 'http://proxy');
  const name = decodeURIComponent(pathname.slice('/plain/'.length));
  const [trait] = (searchParams.get('prefix') ?? name).split('/');
  const body = await buffer(request);
  const { range, 'if-none-match': condition } = request.headers;
  if (trait === 'rejects' && condition !== undefined) return [501, '<Code>NotImplemented</Code>'];
  if (trait === 'unsorted' && name === '') return [200, await listByHash(searchParams)];
  const obeys = condition !== undefined && trait !== 'ignores';
  const headers = { ...(range && { range }), ...(obeys && { 'if-none-match': condition }) };
  const method = request.method as S3Request['method'];
  if (
    method === 'PUT' &&
    !obeys &&
    !name.includes('/probe/') &&
    (await namesIn(name)).includes(name)
  )
    overwritten.push(name);
  return [200, (await client.send({ method, name, query: search, headers, body }, signal)).body];
}

const proxy = createServer((request, response) => {
  answer(request).then(
    ([status, body]) => response.writeHead(status).end(body),
    (error: unknown) => response.writeHead(error instanceof S3Error ? error.status : 502).end(),
  );
});
await once(proxy.listen(0, '127.0.0.1'), 'listening');
after(async () => {
  proxy.close().closeAllConnections();
  await seaweed[Symbol.asyncDispose]();
});

function url(path: string): string {
  return `s3://plain/${path}?endpoint=http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

/** Returns the rows that each branch of a node's archive restores. */
async function pastsOf(node: ArchivedNode): Promise<string[]> {
  const { stdout } = await runAndListen(['archive', 'list', node.archive, '--json']);
  const { branches = [] } = JSON.parse(stdout) as { branches?: { url: string }[] };
  const pasts: string[] = [];
  for (const branch of branches) pasts.push(await node.restored('--from', branch.url));
  return pasts;
}

for (const trait of ['unsorted', 'ignores', 'rejects'])
  test(`an archive works through restarts on a store of the kind "${trait}"`, async () => {
    await using node = new ArchivedNode(url(`${trait}/restarts`));
    const values: number[] = [];
    for (let round = 0; round < 2; round++) {
      await node.start();
      for (let count = 0; count < 5; count++) {
        await node.insert(values.push(values.length + 1));
        await node.untilRestored(values.join());
      }
      const { losses, failures } = await node.until(({ isHealthy }) => isHealthy);
      assert.deepEqual([losses, failures], [0, 0]);
      await node.kill();
    }
    assert.equal(await node.restored(), values.join());
    assert.equal((await runProgram(['archive', 'verify', node.archive])).code, 0);
    assert.deepEqual(overwritten, []);
  });

for (const trait of ['obeys', 'ignores', 'rejects'])
  test(`a copy of a node gets its own branch on a store that ${trait} conditions`, async () => {
    await using node = new ArchivedNode(url(`${trait}/copied`));
    await using copy = new ArchivedNode(node.archive);
    await node.start();
    await node.insert(1);
    await node.untilRestored('1');
    await node.kill();
    cpSync(node.data, copy.data, { recursive: true });
    await Promise.all([node.start(), copy.start()]);
    // A node that found the other's writes at its start would refuse its own.
    await Promise.all([node, copy].map((one) => one.post('/db/execute', ['SELECT 1'])));
    for (let value = 2; value <= 4; value++)
      await Promise.all([node.insert(value), copy.insert(-value)]);
    await Promise.all([node.insert(5), copy.insert(-5)]);
    const fits = (pasts: readonly string[]): boolean =>
      pasts.includes('1,2,3,4,5') && pasts.includes('1,-2,-3,-4,-5');
    await pollAnswer('a branch of each node', { ask: () => pastsOf(node), fits }, 120_000);
    assert.match(await node.restored(), /branches, which are different pasts/);
    for (const one of [node, copy]) {
      await one.until(({ isHealthy }) => isHealthy);
      const ask = async (): Promise<string> => (await fetch(`${one.url}/problems`)).text();
      await pollAnswer('the loss', { ask, fits: (text) => text.includes('archive-branch') });
    }
    assert.equal((await runProgram(['archive', 'verify', node.archive])).code, 0);
    assert.deepEqual(overwritten, []);
  });

for (const folder of ['', 'base/', 'log/'])
  test(`a writer repairs a bucket that has lost "${folder}*"`, async () => {
    const path = `obeys/lost-${folder.slice(0, -1)}`;
    await using node = new ArchivedNode(url(path));
    await node.start();
    await node.insert(1);
    await node.post('/databases/main/fork?to=idle');
    await node.untilRestored('1', '--db=idle');
    for (const name of await namesIn(`${path}/${folder}`))
      await client.send({ method: 'DELETE', name }, signal);
    await node.insert(2);
    await node.until(({ losses, isHealthy }) => losses > 0 && isHealthy);
    assert.deepEqual([await node.restored(), await node.restored('--db=idle')], ['1,2', '1']);
  });
