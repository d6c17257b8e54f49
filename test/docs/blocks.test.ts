// Tier: long

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';

import { SUBJECTS } from './examples.ts';
import { parsePage, readPages } from './pages.ts';
import { commandsOf, parseCommand } from './parse.ts';
import { runPage } from './run.ts';

const pages = readPages();
const fence = (info: string, code: string): string => `~~~${info}\n${code}\n~~~\n`;

test('each code block is run, or is marked "Not run" and has valid commands', async (context) => {
  const counts: Record<string, number> = {};
  for (const { place, kind, language, code } of pages.flatMap(({ blocks }) => blocks)) {
    assert(kind !== 'untested', `The code block at ${place} is untested. See CONTRIBUTING.md`);
    const commands = kind === 'marked' && language === 'sh' ? commandsOf(code) : [];
    for (const command of commands) await parseCommand(command);
    const name = commands.length > 0 ? 'parsed' : kind;
    counts[name] = (counts[name] ?? 0) + 1;
  }
  for (const { path, prose } of pages)
    assert(!prose.includes('```'), `${path}: malformed code fence`);
  assert((counts['sh'] ?? 0) > 40);
  context.diagnostic(JSON.stringify(counts));
});

test('the test runner detects a broken example', async () => {
  const run = async (text: string): Promise<void> => runPage(parsePage('a.md', text));
  await assert.rejects(run(fence('sh', 'false\ntrue')), /a\.md:1\s+Exit code: 1/);
  await assert.rejects(run(fence('js', 'missing();')), /missing is not defined/);
  await assert.rejects(run(fence('sh', 'echo 12') + fence('text', '1')), /printed:\n12/);
  await assert.rejects(run(fence('sh', `echo '{"error":"no"}'`)), /printed/);
  const sized = fence('sh', 'echo n1 has 4 kB');
  await run(sized + fence('text varies', 'n2 has 1.5 MB'));
  await assert.rejects(run(sized + fence('text varies', 'n1 lacks 4 kB')), /printed/);
  await assert.rejects(parseCommand(['serve', '--role', 'none']));
  for (const info of ['', 'text', 'json', 'json file=unused.json'])
    assert.equal(parsePage('a.md', fence(info, '1')).blocks[0]?.kind, 'untested');
});

test('each subject of the examples has its test file', () => {
  const files = Object.keys(SUBJECTS).map((subject) => `${subject}.test.ts`);
  assert.deepEqual(readdirSync(`${import.meta.dirname}/examples`).toSorted(), files.toSorted());
});
