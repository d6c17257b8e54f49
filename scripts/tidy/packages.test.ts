import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkPackages } from './packages.ts';
import { makeRepository } from './repository.ts';

const findings = (manifest: object, files: Record<string, string> = {}): string[] => {
  const text = JSON.stringify(manifest, null, 2);
  return checkPackages(makeRepository({ 'package.json': text, ...files })).map(
    ({ file, line, message }) => `${file}:${line}: ${message}`,
  );
};

test('checkPackages() reports each export without a source file once', () => {
  const manifest = {
    exports: {
      '.': { types: './dist/index.d.ts', default: './dist/index.js' },
      './package.json': './package.json',
    },
  };
  assert.deepEqual(findings(manifest), ['package.json:3: .: missing file src/index.ts']);
  assert.deepEqual(findings(manifest, { 'src/index.ts': '' }), []);
});

test('checkPackages() requires every bin file to exist', () => {
  const manifest = { bin: { quorlite: 'bin/quorlite.js' } };
  assert.deepEqual(findings(manifest), ['package.json:3: quorlite: missing file bin/quorlite.js']);
  assert.deepEqual(findings(manifest, { 'bin/quorlite.js': '' }), []);
});

test('checkPackages() requires ranges for users, and exact versions of tools and SQLite', () => {
  for (const kind of ['dependencies', 'optionalDependencies']) {
    assert.deepEqual(findings({ [kind]: { pino: '^10.4.0' } }), []);
    for (const pino of ['10.4.0', '~10.4.0', '*'])
      assert.match(findings({ [kind]: { pino } }).join(), /pino: write a range with \^/);
  }
  assert.deepEqual(findings({ devDependencies: { vite: '1.0.0-rc.1' } }), []);
  assert.match(findings({ devDependencies: { vite: '^8.0.0' } }).join(), /pin one exact version/);
  const dependencies = { '@sqlite.org/sqlite-wasm': '^3.54.1', '@grpc/grpc-js': '^1.14.7' };
  assert.match(findings({ dependencies }).join(), /pin one exact version.*range with ~/);
});

test('checkPackages() rejects imports in src/ that are not dependencies', () => {
  const manifest = { dependencies: { '@a/b': '^1.0.0' }, devDependencies: { c: '1.0.0' } };
  const text = "import '@a/b/sub';\nimport 'c';\nimport 'node:fs';\nimport './d.ts';";
  assert.deepEqual(findings(manifest, { 'src/cli/x.ts': text }), [
    'src/cli/x.ts:2: c is not in the dependencies: npm would not install it for users',
  ]);
  assert.deepEqual(findings(manifest, { 'src/cli/x.test.ts': text, 'sim/x.ts': text }), []);
});

test('checkPackages() refuses a lockfile that names a registry', () => {
  const lock = (value: string): Record<string, string> => ({
    'package-lock.json': `{ "packages": { "a": {\n"resolved": "${value}" } } }`,
  });
  assert.match(
    findings({}, lock('https://packages.example/a.tgz')).join(),
    /^package-lock.json:2:/,
  );
  assert.deepEqual(findings({}, lock('packages/a')), []);
});
