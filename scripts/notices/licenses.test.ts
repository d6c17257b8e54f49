import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

import { standalonePackages } from '../standalone-files.ts';
import { noticesOfPackage } from './licenses.ts';

/** Each file's content is its name. */
function textsOf(license: string | undefined, files: readonly string[]): string[] {
  using root = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-licenses-'));
  const manifest = JSON.stringify({ name: 'a', version: '1.0.0', license });
  fs.writeFileSync(join(root.path, 'package.json'), manifest);
  for (const file of files) {
    fs.mkdirSync(dirname(join(root.path, file)), { recursive: true });
    fs.writeFileSync(join(root.path, file), file);
  }
  return noticesOfPackage(root.path).map(({ text }) => text);
}

test('noticesOfPackage() finds the texts of a package and of the code that it has copied', () => {
  const texts = ['LICENSE-MIT.txt', 'NOTICE', 'vendor/license'];
  assert.deepEqual(textsOf('MIT', [...texts, 'license.js', 'node_modules/b/LICENSE']), texts);
});

test('noticesOfPackage() refuses an unknown license', () => {
  for (const license of ['GPL-3.0-only', 'MIT AND SSPL-1.0', undefined])
    assert.throws(() => textsOf(license, ['LICENSE']), /Cannot ship a: its license .* is unknown/);
});

test('noticesOfPackage() supplies a missing text only if that names no owner', () => {
  assert.match(textsOf('Apache-2.0', []).join(), /Apache License[^]*name of copyright owner/);
  assert.throws(() => textsOf('MIT', ['NOTICE', 'vendor/LICENSE']), /no license file/);
});

test('each package of the executable has a known license', () => {
  const subjects = standalonePackages()
    .flatMap(noticesOfPackage)
    .map(({ subject }) => subject);
  assert.match(subjects.join('\n'), /^@sqlite.org\/sqlite-wasm /m);
});
