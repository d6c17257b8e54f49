import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Command } from 'commander';

import { makeProgram } from '../run.ts';
import { manPage } from './man-page.ts';

test('manPage() names each option in the section of its command', () => {
  const program = makeProgram(() => {});
  const sections = manPage(program).replaceAll('\\-', '-').split('\n.SS "');
  const check = (command: Command, name: string): void => {
    const section = sections.find((text) => text.startsWith(`${name} `));
    assert.ok(section !== undefined, name);
    for (const { long } of command.options) assert.match(section, new RegExp(`${long}[^\\w-]`));
    for (const part of command.commands) check(part, `${name} ${part.name()}`);
  };
  for (const command of program.commands) check(command, `quorlite ${command.name()}`);
});

test('manPage() keeps help texts from becoming requests of roff', () => {
  const page = manPage(new Command('quorlite').description(".help\n'a' \\n"));
  assert.ok(page.includes('\n\\&.help\n\\(aqa\\(aq \\en\n'));
});
