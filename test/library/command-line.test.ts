// Tier: long

// The client commands run in this process, against one cluster. Later tests take nodes away.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, mock, test } from 'node:test';
import { pathToFileURL } from 'node:url';

import type { Summary } from '../../src/cli/cluster/summary.ts';
import { run } from '../../src/cli/run.ts';
import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from './nodes.ts';

const folder = await mkdtemp(join(tmpdir(), 'quorlite-archive-'));
const archive = pathToFileURL(folder).href;
const cluster = await LibraryCluster.start(3, { archive, secret: 'x'.repeat(32) });
after(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});
await cluster.node(0).users.add('root', { password: 'horse', perms: ['all'] });
const [first = '', second = ''] = cluster.urls;
Object.assign(process.env, {
  QUORLITE_URL: cluster.urls.join(),
  QUORLITE_USER: 'root:horse',
  QUORLITE_STATUS_TIMEOUT: '60s',
  QUORLITE_CLUSTER_TIMEOUT: '60s',
});
await until('the user on all nodes', async () => (await status()).nodes.every(isSeen) || null);

/** Runs a command line, and returns the exit code with all that it has printed. */
async function quorlite(line: string): Promise<{ code: number; text: string }> {
  let text = '';
  const mocks = [process.stdout, process.stderr].map((stream) => {
    const write = stream.write.bind(stream);
    // The test runner writes buffers.
    return mock.method(stream, 'write', (chunk: string | Buffer) =>
      typeof chunk === 'string' ? (text += chunk) !== '' : write(chunk),
    );
  });
  try {
    const code = await run(line.split(' '));
    return { code, text };
  } finally {
    for (const one of mocks) one.mock.restore();
  }
}

async function json<T>(line: string): Promise<T> {
  const { text } = await quorlite(`${line} --json`);
  return JSON.parse(/^\{.*/m.exec(text)?.[0] ?? assert.fail(text)) as T;
}

function status(): Promise<Summary> {
  return json('status');
}

function statusWith(what: string, holds: (summary: Summary) => boolean): Promise<Summary> {
  return until(what, async () => [await status()].find(holds) ?? null);
}

function isSeen({ diskFreeBytes }: Summary['nodes'][number]): boolean {
  return diskFreeBytes !== null;
}

test('a command takes the URL from an argument or --url, before the shared variable', async () => {
  for (const form of ['', '--url ']) {
    const { code, text } = await quorlite(`verify ${form}ftp://${first}`);
    assert.equal(code, 1);
    assert.match(text, /Cannot connect to ftp:/);
  }
  const both = await quorlite(`verify ${first} --url ${second}`);
  assert.equal(both.code, 2);
  assert.match(both.text, /the first argument and --url disagree/);
});

test('status shows every node, the leader and the archive', async () => {
  const summary = await statusWith('an archive', (one) => one.archive?.healthy === true);
  assert.partialDeepStrictEqual(summary, { databases: 1, archive: { url: archive } });
  await statusWith('no lag', ({ nodes }) => nodes.every(({ lagEntries }) => lagEntries === 0));
  const refused = await quorlite('status --user root:wrong');
  assert.equal(refused.code, 1);
  assert.match(refused.text, /wrong password/);
  // The login of one address also serves for the other members.
  const { nodes } = await json<Summary>(`status root:horse@${first} --user root:wrong`);
  assert.deepEqual(nodes.map(isSeen), [true, true, true]);
});

test('lists print JSON', async () => {
  await quorlite('database create old');
  await quorlite('database drop old --yes');
  const lists = {
    'database list': { databases: [{ name: 'main' }] },
    'database list --dropped': { dropped: [{ name: 'old' }] },
    'user list': { users: [{ username: 'root', perms: ['all'] }] },
    'cluster list': { nodes: [{ id: 'n1', url: `http://${first}` }, { id: 'n2' }, { id: 'n3' }] },
    [`archive list ${archive}`]: { databases: [{ name: 'main', until: null }], problems: [] },
  };
  for (const [line, expected] of Object.entries(lists))
    assert.partialDeepStrictEqual(await json(line), expected);
});

test('cluster transfer makes a node the leader, and can be repeated', async () => {
  const to = (await cluster.leader()) === 0 ? 'n2' : 'n1';
  // On a busy machine, another node may win an election in between.
  await until(
    'a transfer',
    async () => (await quorlite(`cluster transfer ${to}`)).code === 0 || null,
  );
  await statusWith('the new leader', ({ leader }) => leader === to);
  assert.equal((await quorlite(`cluster transfer ${to}`)).code, 0);
  assert.match((await quorlite('cluster transfer n9')).text, /n9 is not a member/);
});

test('status shows a node that is down, until cluster remove removes it', async () => {
  await cluster.node(0).close();
  const { nodes } = await statusWith('a loss', (one) => one.available && !one.nodes[0]?.up);
  assert.deepEqual(nodes.map(isSeen), [false, true, true]);
  assert.match((await quorlite('cluster list')).text, /^n1 +unreachable +voter/m);
  assert.match((await quorlite('cluster remove n1')).text, /not confirmed; use --yes/);
  assert.match((await quorlite('cluster remove n9 --yes')).text, /n9.*n1, n2, n3/);
  assert.deepEqual(await quorlite('cluster remove n1 --yes'), { code: 0, text: 'Removed n1.\n' });
  await statusWith('two members', (one) => one.nodes.length === 2);
});

test('status answers without a majority, and exits with 1', async () => {
  await cluster.node(1).close();
  await statusWith('no majority', ({ nodes }) => !nodes[0]?.up);
  const { code, text } = await quorlite('status');
  assert.equal(code, 1);
  assert.match(text, /^The cluster is UNAVAILABLE: 1 of 2 voters are up/m);
});
