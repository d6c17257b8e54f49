// Tier: long

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

/** Opens nodes in a process that cannot find the optional packages, and prints what it loads. */
const PROGRAM = `
  import { registerHooks } from 'node:module';
  const urls = [];
  registerHooks({
    resolve(name, context, next) {
      const isOptional = /^@(grpc|aws-sdk|smithy)/.test(name);
      const found = next(name, isOptional ? { ...context, parentURL: 'file:///none.js' } : context);
      urls.push(found.url);
      return found;
    },
  });
  const { open } = await import('${import.meta.resolve('../../src/index.ts')}');
  const [directory] = process.argv.slice(1);
  const db = await open({ directory });
  await db.execute('CREATE TABLE t (a)');
  await db.close();
  const loaded = [...urls];
  const errors = [];
  const address = '127.0.0.1:0';
  for (const more of [{ grpc: { listen: address } }, { listen: address, transport: 'grpc' }])
    await open({ directory, ...more }).catch((e) => errors.push(e.code + ' ' + e.message));
  console.log(JSON.stringify({ loaded, errors }));
`;

test('open() loads only what it uses, and names an optional package that is missing', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorlite-loading-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const args = ['--input-type=module', '-e', PROGRAM, directory];
  const { loaded, errors } = JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }));
  assert(loaded.some((url: string) => url.includes('/src/cluster/catalog/')));
  const unwanted = new RegExp(
    '/src/(server|programs|cli|process|volume/(mount|attach)|application/launch|' +
      'cluster/(discovery|backups|archive))/',
  );
  assert.deepEqual(
    loaded.filter((url: string) => unwanted.test(url)),
    [],
  );
  assert.equal(errors.length, 2);
  for (const error of errors)
    assert.match(error, /^configuration Cannot .*: the package @grpc\/\S+ is missing. Install/);
});
