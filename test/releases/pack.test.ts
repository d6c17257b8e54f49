import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { pack, unpack } from './pack.ts';

test('unpack() restores the files, empty folders and final zeros that pack() was given', () => {
  using temporary = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-pack-'));
  const at = (path: string): string => join(temporary.path, path);
  const files = {
    'a/journal': Buffer.concat([Buffer.from('x\n\0y'), Buffer.alloc(100_000)]),
    'a/lock': Buffer.alloc(0),
    id: Buffer.from('node1'),
  };
  fs.mkdirSync(at('in/a/empty'), { recursive: true });
  for (const [path, bytes] of Object.entries(files)) fs.writeFileSync(at(`in/${path}`), bytes);
  pack(at('in'), at('pack'));
  unpack(at('pack'), at('out'));
  for (const [path, bytes] of Object.entries(files))
    assert.deepEqual(fs.readFileSync(at(`out/${path}`)), bytes);
  assert.deepEqual(fs.readdirSync(at('out/a/empty')), []);
});
