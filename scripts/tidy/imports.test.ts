import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LAYERS } from '../layers.ts';
import { checkImports } from './imports.ts';
import { makeRepository } from './repository.ts';

const findings = (path: string, text: string): string[] =>
  checkImports(makeRepository({ [path]: text })).map(
    ({ file, line, message }) => `${file}:${line}: ${message}`,
  );

test('checkImports() lets a layer import itself and its declared dependencies', () => {
  const text = "import './a.ts';\nimport '../raft/b.ts';\nimport '../base/c.ts';\n";
  assert.deepEqual(findings('src/storage/x.ts', text), []);
  assert.deepEqual(findings('src/serve/http/x.ts', "import '../../db/d.ts';"), []);
});

test('checkImports() rejects an import of an undeclared layer', () => {
  assert.deepEqual(findings('src/raft/x.ts', "\nimport '../storage/disk.ts';"), [
    'src/raft/x.ts:2: raft may not import storage: declare what it needs as an interface in ' +
      'raft, or allow the import in scripts/layers.ts',
  ]);
  assert.equal(findings('src/db/x.ts', "import type { T } from '../storage/t.ts';").length, 1);
  assert.equal(findings('src/db/x.ts', "let t: import('../storage/t.ts').T;").length, 1);
  assert.equal(findings('src/raft/x.ts', "import '../index.ts';").length, 1);
});

test('checkImports() rejects imports of files outside src/', () => {
  for (const target of ['../../sim/disk.ts', '../../test/a.ts', '../../scripts/root.ts']) {
    assert.match(findings('src/cli/x.ts', `import '${target}';`).join(), /must not import/);
  }
});

test('checkImports() applies the same rules to tests, but always allows the base layer', () => {
  assert.deepEqual(findings('src/index.test.ts', "import './base/errors.ts';"), []);
  assert.equal(findings('src/index.ts', "import './raft/raft.ts';").length, 1);
  assert.equal(findings('src/raft/x.test.ts', "import '../storage/disk.ts';").length, 1);
  assert.equal(findings('src/storage/x.suite.ts', "import '../db/a.ts';").length, 1);
});

test('checkImports() keeps packages out of the pure layers, but not out of their tests', () => {
  assert.match(findings('src/raft/x.ts', "import 'node:fs';").join(), /is pure/);
  assert.match(findings('src/sql/x.ts', "import 'pino';").join(), /is pure/);
  assert.deepEqual(findings('src/raft/x.test.ts', "import 'node:test';"), []);
  assert.deepEqual(findings('src/storage/x.ts', "import 'node:fs';"), []);
});

test('checkImports() refuses a folder that is not a layer', () => {
  assert.match(findings('src/utils/x.ts', '').join(), /src\/utils is not a layer/);
  assert.match(findings('src/helpers.ts', '').join(), /src\/helpers.ts is not a layer/);
});

test('LAYERS names only layers that are listed earlier', () => {
  const names = Object.keys(LAYERS);
  for (const [name, layer] of Object.entries(LAYERS)) {
    const above = names.slice(0, names.indexOf(name));
    assert.deepEqual(
      layer.imports.filter((other) => !above.includes(other)),
      [],
      `${name} may import only layers listed before it`,
    );
  }
});
