import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkImports } from './imports.ts';
import { makeRepository } from './repository.ts';

const findings = (path: string, text: string): string[] =>
  checkImports(makeRepository({ [path]: text })).map(
    ({ file, line, message }) => `${file}:${line}: ${message}`,
  );

test('checkImports() lets an area import itself and the areas before it', () => {
  const text = "import './a.ts';\nimport '../raft/b.ts';\nimport '../../base/disk/c.ts';\n";
  assert.deepEqual(findings('src/replication/journal/x.ts', text), []);
  assert.deepEqual(findings('src/server/x.ts', "import '../database/d.ts';"), []);
  assert.deepEqual(findings('src/index.ts', "import './node/open.ts';"), []);
});

test('checkImports() rejects an import of a later area, also of types and in tests', () => {
  assert.deepEqual(findings('src/database/x.ts', "\nimport '../cluster/a.ts';"), [
    'src/database/x.ts:2: database may not import cluster: declare what it needs as an ' +
      'interface in database',
  ]);
  assert.equal(findings('src/sdk/api/x.ts', "import type { T } from '../../node/t.ts';").length, 1);
  assert.equal(findings('src/sdk/api/x.ts', "let t: import('../../node/t.ts').T;").length, 1);
  assert.equal(findings('src/node/x.ts', "import '../index.ts';").length, 1);
  assert.equal(findings('src/index.ts', "import './cli/a.ts';").length, 1);
  assert.equal(findings('src/base/x.test.ts', "import '../sqlite/a.ts';").length, 1);
});

test('checkImports() rejects imports of files outside src/', () => {
  for (const target of ['../../sim/disk.ts', '../../test/a.ts', '../../scripts/root.ts']) {
    assert.match(
      findings('src/cli/serve/x.ts', `import '../${target}';`).join(),
      /must not import/,
    );
  }
});

test('checkImports() lets a pure folder import only pure folders, except in its tests', () => {
  for (const target of ['node:fs', 'pino', '../journal/a.ts', '../../base/disk/disk.ts'])
    assert.match(findings('src/replication/raft/x.ts', `import '${target}';`).join(), /is pure/);
  assert.deepEqual(findings('src/replication/chain/x.ts', "import '../raft/log.ts';"), []);
  assert.deepEqual(findings('src/replication/raft/x.test.ts', "import 'node:test';"), []);
  assert.deepEqual(findings('src/replication/journal/x.ts', "import 'node:fs';"), []);
});

test('checkImports() refuses a file outside the areas', () => {
  assert.match(findings('src/utils/x.ts', '').join(), /src\/utils\/x.ts is in no area/);
  assert.match(findings('src/helpers.ts', '').join(), /src\/helpers.ts is in no area/);
});

test('checkImports() keeps the order of the folders in an area, except in tests', () => {
  const text = "import '../host/a.ts';";
  assert.match(findings('src/replication/peer/x.ts', text).join(), /peer may not import host/);
  assert.deepEqual(findings('src/replication/peer/x.test.ts', text), []);
  assert.deepEqual(findings('src/sqlite/execute/x.ts', "import '../load/a.ts';"), []);
  assert.match(findings('src/sqlite/other/x.ts', '').join(), /give the folder other its place/);
});

for (const [area, order] of [
  ['volume', ['core', 'fuse', 'tables', 'past', 'store', 'browse', 'service', 'mount', 'attach']],
  ['application', ['proxy', 'supervisor', 'launch']],
] as const)
  test(`checkImports() refuses each import of a later folder in ${area}`, () => {
    for (const [at, lower] of order.entries())
      for (const upper of order.slice(at + 1)) {
        const upward = findings(`src/${area}/${lower}/x.ts`, `import '../${upper}/deep/a.ts';`);
        assert.match(upward.join(), new RegExp(`may not import .*${upper}`));
        assert.deepEqual(findings(`src/${area}/${upper}/x.ts`, `import '../${lower}/a.ts';`), []);
      }
    assert.match(findings(`src/${area}/x.ts`, '').join(), /give the folder . its place/);
  });
