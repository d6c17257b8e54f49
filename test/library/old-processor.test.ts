// Tier: long

/** V8's flag makes Node behave as on QEMU's default processor, which has no SSE4.1. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';

const CLEAR = /this processor lacks SSE4\.1.*x86-64-v2 or host/s;

const skip = process.arch !== 'x64' && 'the kernel lacks a processor of the type x64';

const home = fs.mkdtempSync(join(os.tmpdir(), 'quorlite-processor-'));
after(() => fs.rmSync(home, { recursive: true }));

const COMMANDS = [
  ['serve', '--data', 'served', '--http', '127.0.0.1:0'],
  ['doctor', 'node', '--data', 'checked', '--http', '127.0.0.1:0'],
];

for (const words of COMMANDS)
  test(`quorlite ${words[0]} names the cause and the remedy`, { skip }, () => {
    const { status, output } = onOldProcessor(join(ROOT, 'src/cli/main.ts'), ...words);
    assert.match(output, CLEAR);
    assert.equal(status, 1);
  });

const CALLS = {
  'index.ts': "await module.open({ directory: 'opened' })",
  'sdk/node-sqlite/index.ts': "new module.DatabaseSync(':memory:')",
  'sdk/better-sqlite3/index.ts': "new module.default(':memory:')",
  'sqlite/pages/page-checksum.ts': 'module.pageChecksum(new Uint8Array(4096))',
};

for (const [file, call] of Object.entries(CALLS))
  test(`${file} throws an error with the cause and the remedy`, { skip }, () => {
    const script = `const module = await import(process.argv[1]);
      try { ${call} } catch (error) { console.log(error.code, error.message) }`;
    const { output } = onOldProcessor('--input-type=module', '-e', script, join(ROOT, 'src', file));
    assert.match(output, /^configuration Cannot /);
    assert.match(output, CLEAR);
  });

function onOldProcessor(...words: readonly string[]): { status: number | null; output: string } {
  const options = { cwd: home, encoding: 'utf8', timeout: 120_000 } as const;
  const ended = spawnSync(process.execPath, ['--no-enable-sse4-1', ...words], options);
  return { status: ended.status, output: ended.stdout + ended.stderr };
}
