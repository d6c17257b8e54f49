// Tier: long

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { promisify } from 'node:util';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { packageFile } from '../../src/base/system/package-files.ts';
import { realTimer } from '../../src/base/system/real-time.ts';
import { SystemClock } from '../../src/base/system/system.ts';
import { open } from '../../src/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';

const root = mkdtempSync(join(tmpdir(), 'quorlite-open-'));
const temporary = join(root, 'temporary');
mkdirSync(temporary);
process.env['TMPDIR'] = temporary;
process.chdir(root);
after(() => rmSync(root, { recursive: true }));

const MEMORY = { directory: ':memory:' };
const LIBRARY = packageFile(
  process.env['QUORLITE_TEST_BUILT'] === '1' ? 'dist/index.js' : 'src/index.ts',
);

/** Runs a program in another process, and returns its output. */
async function run(program: string): Promise<string> {
  const args = ['--input-type=module', '--eval', program];
  return (await promisify(execFile)(process.execPath, args)).stdout;
}

function warningsOf(context: TestContext): () => unknown[] {
  const { mock } = context.mock.method(process, 'emitWarning', () => {});
  return () => mock.calls.map((call) => call.arguments[0]);
}

test('each throw-away database is new, and leaves nothing behind', async () => {
  {
    await using first = await open(MEMORY);
    await using second = await open(MEMORY);
    await first.transaction((tx) => tx.execute`CREATE TABLE t (a)`);
    assert.deepEqual(await second.query`SELECT * FROM sqlite_schema`, []);
    await first.close();
    assert.equal(readdirSync(temporary).length, 1);
  }
  await assert.rejects(open({ ...MEMORY, auth: 'missing.json' }), /missing\.json/);
  await assert.rejects(open({ ...MEMORY, signal: AbortSignal.abort() }), { name: 'AbortError' });
  assert.deepEqual(readdirSync(root, { recursive: true }), ['temporary']);
});

test('a process removes its throw-away databases at exit, and abandoned ones', async () => {
  await using used = await open(MEMORY);
  const [old, young] = ['quorlite-throw-away-old', 'quorlite-throw-away-young'];
  mkdirSync(join(temporary, 'other'));
  const kept = [...readdirSync(temporary), young];
  mkdirSync(join(temporary, old));
  for (const name of readdirSync(temporary)) utimesSync(join(temporary, name), 0, 0);
  mkdirSync(join(temporary, young));
  utimesSync(join(temporary, young), new Date(), new Date(Date.now() + 3_600_000));
  await run(`const { open } = await import('${LIBRARY.href}');
    await open({ directory: ':memory:' });
    process.exit();`);
  assert.deepEqual(readdirSync(temporary).sort(), kept.sort());
  await used.execute`CREATE TABLE t (a)`;
});

test('data in a directory named :memory: still opens, with a warning', async (context) => {
  const warnings = warningsOf(context);
  context.after(() => rmSync(':memory:', { recursive: true }));
  {
    await using db = await open({ directory: './:memory:' });
    await db.execute`CREATE TABLE t AS SELECT 1 AS a`;
  }
  await using db = await open(MEMORY);
  assert.deepEqual(await db.query`SELECT a FROM t`, [{ a: 1 }]);
  assert.match(warnings().join(), /^quorlite opens the data that an earlier release stored in/);
});

test('open() shows the form of a server option that has no address', async () => {
  for (const name of ['http', 'grpc'])
    for (const given of ['127.0.0.1:0', true, { port: 4001 }])
      await assert.rejects(open({ directory: ':memory:', [name]: given }), {
        message: `Cannot use the option ${name}: write it as ${name}: { listen: 'HOST:PORT' }`,
      });
});

test('open() and connect() warn of unknown options, and go on', async (context) => {
  const warnings = warningsOf(context);
  const limits = { idleMs: 5000, totalMs: 9000, idelMs: 1 };
  const unknown = { peer: ['a:1'], unset: undefined, foreignKeys: true, transactionLimits: limits };
  await using db = await open({ ...MEMORY, ...unknown });
  assert.deepEqual(await db.get`SELECT 1 AS a`, { a: 1 });
  const wrong = { constructor: 1, tls: { insecure: false, insecur: true } };
  await connect({ nodes: ['127.0.0.1:1'], ...wrong }).close();
  assert.deepEqual(warnings(), [
    `quorlite's open() has no option "peer". Did you mean "peers"?`,
    `quorlite's open() has no option "transactionLimits.idelMs". ` +
      `Did you mean "transactionLimits.idleMs"?`,
    `quorlite's connect() has no option "constructor". Remove it`,
    `quorlite's connect() has no option "tls.insecur". Did you mean "tls.insecure"?`,
  ]);
});

test('open() and connect() name the option that they lack', async () => {
  for (const given of [undefined, null, {}, './data', { directory: new URL('file:///data') }]) {
    const code = 'configuration';
    await assert.rejects(open(given as never), { code, message: /option directory/ });
    assert.throws(() => connect(given as never), { code, message: /option nodes/ });
  }
});

test('open() names the version that it needs on a Node with older modules', async () => {
  const output = await run(`
    const old = { 'node:zlib': 'constants, crc32, createGunzip, gzipSync',
      'node:module': 'createRequire',
      'node:tls': 'connect, createSecureContext, createServer, TLSSocket' };
    const urlOf = (name) => 'data:text/javascript,const all = process.getBuiltinModule("' + name +
      '"); export default all; export const {' + old[name] + '} = all';
    process.getBuiltinModule('module').registerHooks({
      resolve: (name, context, next) => name in old
        ? { url: urlOf(name), shortCircuit: true }
        : next(name.replace('node:sqlite', 'node:missing'), context),
    });
    Object.defineProperty(process.versions, 'node', { value: '22.14.0' });
    const { open } = await import('${LIBRARY.href}');
    await open({ directory: 'data' }).catch((error) => console.log(error.message));`);
  assert.match(output, /needs Node 22\.15 or newer, and this is Node 22\.14\.0/);
});

test('open() warns if it waits long for its peers, and has no logger', async (t) => {
  t.mock.method(SystemClock.prototype, 'after', (delayMs: number, fire: () => void) =>
    realTimer(delayMs === 20_000 ? 0 : Math.max(0, delayMs), fire),
  );
  const waiting = new AbortController();
  t.mock.method(process, 'emitWarning', (text: string) => waiting.abort(new Error(text)));
  const peers = (await findFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const options = { directory: join(root, 'waiting'), listen: String(peers[0]), peers };
  await assert.rejects(open({ ...options, signal: waiting.signal }), /still waits.*same secret/);
});
