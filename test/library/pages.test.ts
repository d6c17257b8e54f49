// Tier: long

/** The pages of the list of databases, in the library, HTTP and the command line. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import type { PageOptions } from '../../src/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { runProgram } from '../cluster/program.ts';
import { LibraryCluster } from './nodes.ts';

const cluster = await LibraryCluster.start(1);
const remote = connect({ nodes: cluster.urls });
after(async () => {
  await remote.close();
  await cluster[Symbol.asyncDispose]();
});
for (const name of ['t-3', 't-1', 't-4', 't-2', 't-5', 'other'])
  await remote.databases.create(name);
await remote.databases.drop('t-2');

type Listed = readonly { readonly name: string }[];
const namesIn = (listed: Listed = []): string => listed.map(({ name }) => name).join(' ');

async function get(target: string): Promise<readonly unknown[]> {
  const response = await fetch(`http://${cluster.urls[0]}${target}`);
  if (!response.ok) return [response.status, (await response.text()).trim()];
  const body = (await response.json()) as { databases: Listed; dropped?: Listed; next?: string };
  return [namesIn(body.databases), namesIn(body.dropped), body.next];
}

test('databases.list() returns everything, or a page', async () => {
  for (const { databases } of [cluster.node(0), remote]) {
    const list = async (page?: PageOptions): Promise<string> => namesIn(await databases.list(page));
    assert.equal(await list(), 'main other t-1 t-3 t-4 t-5');
    assert.equal(await list({ limit: 3 }), 'main other t-1');
    assert.equal(await list({ match: 't-*', after: 't-2', limit: 2 }), 't-3 t-4');
    assert.equal(await list({ match: 'other' }), 'other');
    assert.equal(await list({ after: 't-5' }), '');
    for (const page of [{ limit: 0 }, { limit: 1.5 }, { limit: 10_001 }, { match: '' }])
      await assert.rejects(list(page), { code: 'invalid-request' });
  }
});

test('GET /databases names the next page, and has the dropped databases of its range', async () => {
  assert.deepEqual(await get('/databases'), ['main other t-1 t-3 t-4 t-5', 't-2', undefined]);
  assert.deepEqual(await get('/databases?limit=3'), ['main other t-1', '', 't-1']);
  assert.deepEqual(await get('/databases?limit=3&after=t-1'), ['t-3 t-4 t-5', 't-2', undefined]);
  const refusal = '"limit" must be a whole number from 1 to 10000';
  assert.deepEqual(await get('/databases?limit=many'), [400, refusal]);
});

test('GET /console/session adds the named database to its page', async () => {
  assert.deepEqual(await get('/console/session?limit=2&db=t-4'), ['main other t-4', '', 'other']);
});

test('quorlite database list prints a page', async () => {
  const args = ['database', 'list', '--match', 't-*', '--after', 't-1', '--limit', '2'];
  assert.equal((await runProgram([...args, '--url', cluster.urls.join()])).stdout, 't-3\nt-4\n');
});
