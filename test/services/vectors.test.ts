// Tier: service

/** Runs Mastra's vector store and the example of semantic search, which need large packages. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { LibraryCluster } from '../library/nodes.ts';

const PACKAGES = join(process.env['VECTOR_PACKAGES'] ?? '/tmp/vector-packages', 'node_modules');

if (!existsSync(PACKAGES))
  throw new Error(
    'This test needs packages: npm install --ignore-scripts --prefix /tmp/vector-packages ' +
      '@mastra/libsql@1.31.1 @mastra/core@1.85.0 @huggingface/transformers',
  );

const MASTRA = `
  import { LibSQLVector } from '@mastra/libsql';
  const store = new LibSQLVector({ id: 'store', url: process.argv[2] });
  const indexName = 'notes';
  const show = async (options) => {
    const found = await store.query({ indexName, queryVector: [1, 0.5, 0], topK: 3, ...options });
    console.log(JSON.stringify(found.map((one) => ({ ...one, score: one.score.toFixed(5) }))));
  };
  await store.createIndex({ indexName, dimension: 3 });
  const vectors = Array.from({ length: 20 }, (_, i) => [Math.cos(i), Math.sin(i), i / 20]);
  const [ids, metadata] = [vectors.map((_, i) => 'v' + i), vectors.map((_, i) => ({ odd: i % 2 }))];
  await store.upsert({ indexName, vectors, ids, metadata });
  await show({ includeVector: true });
  await show({ filter: { odd: 1 } });
  await store.updateVector({ indexName, id: 'v3', update: { vector: [2, 1, 0] } });
  await store.deleteVector({ indexName, id: 'v0' });
  await show({});
  console.log(await store.listIndexes(), await store.describeIndex({ indexName }));
  await store.deleteIndex({ indexName });
  console.log(await store.listIndexes());`;

async function run(directory: string, program: string, argument: string): Promise<string> {
  await symlink(PACKAGES, join(directory, 'node_modules'));
  await writeFile(join(directory, 'main.mjs'), program);
  const options = { cwd: directory };
  return (await promisify(execFile)(process.execPath, ['main.mjs', argument], options)).stdout;
}

test("Mastra's vector store gives the same results as with a local libSQL", async () => {
  await using cluster = await LibraryCluster.start(2);
  const expected = await run(await cluster.folder(), MASTRA, 'file:local.db');
  assert.match(expected, /"id":"v3","score":"1.00000"/);
  assert.equal(await run(await cluster.folder(), MASTRA, `http://${cluster.urls[1]}`), expected);
});

test('search.mjs finds a note that shares no word with the question', async () => {
  await using cluster = await LibraryCluster.start(1);
  const example = await readFile(new URL('../../examples/search.mjs', import.meta.url), 'utf8');
  const source = new URL('../../src/index.ts', import.meta.url).href;
  const program = example.replace("'quorlite'", `'${source}'`);
  assert.match(
    await run(await cluster.folder(), program, 'Austrian railways'),
    /^0\.\d\d The night/,
  );
});
