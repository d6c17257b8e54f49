import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, mock, test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { run } from '../../src/cli/run.ts';
import { decodeItem } from '../../src/programs/key-value/formats.ts';
import { CraqClient, lmdbStore } from '../../src/programs/key-value/index.ts';
import { until } from '../cluster/nodes.ts';
import { Program, runProgram } from '../cluster/program.ts';
import { shown, upTo } from './operations.ts';

/** How many times to kill a process. The victim rotates: head, middle node, tail, coordinator. */
const KILLS = Number(process.env['QUORLITE_CRAQ_KILLS'] ?? 1);
const TIME = /^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d /gm;

const root = mkdtempSync(join(tmpdir(), 'quorlite-craq-'));
const [C = '', A = '', B = '', D = ''] = (await findFreePorts(4)).map((port) => `:${port}`);
const module = join(root, 'store.mjs');
const STORES = { [A]: ['--store', 'lmdb'], [D]: ['-store', module, '-versions', 'demand'] };
const programs = new Map<string, Program>();
const kv = new CraqClient({ node: `127.0.0.1${C}`, timeoutMs: 60_000 });

async function start(at: string): Promise<void> {
  const role = at === C ? ['coordinator'] : ['node', '-p', at, '-c', C, ...(STORES[at] ?? [])];
  const program = new Program(['craq', ...role, '-a', at, '-f', join(root, at)]);
  programs.set(at, program);
  await until(`${at} to listen`, () => program.stderr.includes(`Listening at ${at}\n`) || null);
  if (at !== C) assert.match(await client('version x', at), /^0 /);
}

/** Runs the client in this process; returns its exit code and output. */
async function client(line: string, node = A): Promise<string> {
  const lines: string[] = [];
  const printing = mock.method(console, 'error', (text: string) => lines.push(text));
  const code = await run(['craq', 'client', '-c', C, '-n', node, ...line.split(' ')]);
  printing.mock.restore();
  return `${code} ${lines.join('\n').replaceAll(TIME, '')}`;
}

async function killAll(): Promise<void> {
  await Promise.all([...programs.values()].map((program) => program[Symbol.asyncDispose]()));
}

after(async () => {
  kv.close();
  await killAll();
  rmSync(root, { recursive: true });
});

test("the session in go-craq's README gives the same output", async () => {
  await start(C);
  assert.match(await client('write hello world'), /^1 no nodes in the chain/);
  await start(A);
  const written = await runProgram(['craq', 'client', '-c', C, 'write', 'hello', 'world']);
  assert.deepEqual([written.code, written.stderr.replace(TIME, 'T ')], [0, 'T <nil>\n']);
  assert.equal(await client('read hello'), '0 key: hello, value: world');
});

test("the client's commands print the expected output and errors", async () => {
  for (const [line, output] of [
    ['read nothing', "1 key doesn't exist"],
    ['--', '1 No command given.'],
    ['read', '1 No key given.'],
    ['write a', '1 No value given.'],
    ['write a two words', '0 <nil>'],
    ['append a -x', '0 <nil>'],
    ['test-and-set a 1 x', '1 The version of a is not 1.'],
    ['-eventual version a', '0 key: a, version: 2'],
    ['decrement n 3', '0 key: n, value: -3'],
    ['delete n', '0 <nil>'],
    ['-max-lag 0 readall', '0 key: a, value: two words-x\nkey: hello, value: world'],
  ] as const)
    assert.equal(await client(line), output);
  assert.match(await client('read a 9'), /^1 Cannot read version 9/);
  assert.match(await client('read a', B), /^1 Cannot reach .*ECONNREFUSED/);
  assert.match(await client(`remove ${A}`), /^1 .*Add a node first/);
  assert.match(await client(`remove ${B}`), /^1 There is no member .*; the members are /);
});

test('after kill -9 under load, every store has applied each write once', async () => {
  const memory = new URL('../../src/programs/key-value/stores/memory.ts', import.meta.url);
  writeFileSync(module, `export { memoryStore as default } from '${memory.href}';`);
  for (const at of [B, D]) await start(at);
  const sums: number[] = [];
  const done = new AbortController();
  const writers = upTo(4).map(async () => {
    while (!done.signal.aborted) sums.push(await kv.increment('sum'));
  });
  for (let round = 0; round < KILLS; round++) {
    const wanted = sums.length + 20;
    await until('writes', () => sums.length > wanted || null);
    const victim = (await kv.status()).order[round % 4]?.replace('127.0.0.1', '') ?? C;
    await programs.get(victim)?.[Symbol.asyncDispose]();
    await start(victim);
  }
  done.abort();
  await Promise.all(writers);
  const count = sums.length;
  assert.deepEqual(
    sums.toSorted((a, b) => a - b),
    upTo(count),
  );
  for (const at of [A, B, D])
    assert.equal(await client('read sum', at), `0 key: sum, value: ${count}`);
  programs.get(B)?.signal('SIGTERM');
  assert.equal((await programs.get(B)?.ended())?.code, 0);
  await killAll();
  const store = await lmdbStore(join(root, A));
  assert.equal(shown(decodeItem('sum', store.get('d/o/sum'))), `${count}:${count}`);
  await store.close();
});
