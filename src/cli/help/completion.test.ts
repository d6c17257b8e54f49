import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runAndListen } from '../run.suite.ts';
import { makeProgram } from '../run.ts';
import { complete } from './completion.ts';

const program = makeProgram(() => {});

const OFFERS = {
  vol: 'volume',
  'volume un': 'undrop unmount',
  'user token ': 'add remove',
  'volume help un': 'undrop unmount',
  'help volume un': 'undrop unmount',
  'help getting': 'getting-started.md',
  'completion ': 'bash zsh fish',
  'unknown ': '',
  'status --j': '--json',
  'status --json --h': '--help',
  'serve --scrub-r': '--scrub-rate',
  'serve --help-': '--help-all',
  'status --timeout ': '',
  'serve --role ': 'voter replica standby witness',
  'serve --role=w': 'witness',
  'shell --mode m': 'markdown',
  'shell --command -- --lev': '--level',
  'serve --config ': '<files>',
  'serve --data=': '<directories>',
  'import --db shop ': '<files>',
  'import - ': '',
  'volume export ': '<directories>',
  'volume export shop ': '<directories>',
  'volume cat shop ': '',
  'run --volume data ': '<programs>',
  'run -- ': '<programs>',
  'run node --ro': '<files>',
  'init a b -- ': '<programs>',
  'volume mount shop /srv -- ': '<programs>',
  'volume mount shop /srv -- cat ': '<files>',
  'rqlited -auth ': '<files>',
};

test('complete() offers what may stand at the cursor', () => {
  for (const [line, expected] of Object.entries(OFFERS)) {
    const found = complete(program, line.split(' '));
    const words = found.kind === 'words' ? found.words.map(([word]) => word) : [`<${found.kind}>`];
    assert.equal(words.join(' '), expected, line);
  }
});

test('completion answers a saved script, and takes no typed word for its own flag', async () => {
  const { stdout } = await runAndListen(['completion', 'zsh', '--', 'status', '--help']);
  assert.equal(stdout, 'words\n--help\tshow this help\n');
});

test('completion names the shells that it knows', async () => {
  const { code, stderr } = await runAndListen(['completion', 'csh']);
  assert.equal(code, 2);
  assert.match(stderr, /must be one of bash, zsh, fish/);
});
