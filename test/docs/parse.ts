/**
 * Some `quorlite` commands in the documentation cannot be run in a test. This module checks that
 * the command-line parser at least accepts them.
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';

import { resolveOptions } from '../../src/cli/options/table.ts';
import { makeProgram } from '../../src/cli/run.ts';
import { serveOptions } from '../../src/cli/serve/options.ts';

/** Returns the arguments of each `quorlite` command in a script. Throws on a syntax error. */
export function commandsOf(script: string): readonly (readonly string[])[] {
  execFileSync('bash', ['-n'], { input: script });
  const commands = script
    .replaceAll('\\\n', ' ')
    .matchAll(/(?<!-\w|generic|helm \w+)(?:^| )quorlite ([a-z][^\n#&|<>]*)/gm);
  return [...commands].map(([, line = '']) =>
    [...line.matchAll(/'(.*?)'|"(.*?)"|\S+/g)].map((word) => word[1] ?? word[2] ?? word[0]),
  );
}

/**
 * Parses a command without running it, and rejects an unknown command, flag or argument. For
 * `quorlite serve`, it also validates the flag values.
 */
export async function parseCommand(args: readonly string[]): Promise<void> {
  const parsed = new Error('The command is valid');
  const program = makeProgram(() => {}).hook('preAction', (_, command) => {
    const given = Object.entries(command.opts());
    const flags = Object.fromEntries(given.map(([name, value]) => [name, String(value)]));
    if (command.name() === 'serve')
      resolveOptions(serveOptions, { flags, env: {}, envPrefix: '', file: null });
    throw parsed;
  });
  await assert.rejects(program.parseAsync(args, { from: 'user' }), parsed, args.join(' '));
}
