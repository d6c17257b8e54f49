import type { Command } from 'commander';

import { SPECS } from '../../src/apps/cli/command.ts';
import { accessOptions } from '../../src/apps/cli/options/access.ts';
import { kebabCase, optionEntries, type OptionSpec } from '../../src/apps/cli/options/table.ts';
import { makeProgram } from '../../src/apps/cli/run.ts';
import { escaped, tableOf } from './markdown.ts';

const HEAD = ['option', 'meaning', 'default'];

const INTRODUCTION = `# Options

An option is a flag such as \`--http-advertise\`, or a variable with its command's prefix, such as
\`QUORLITE_HTTP_ADVERTISE\`. A command with \`--config\` also reads it from that TOML file, as
\`http-advertise\`. A flag overrides a variable, which overrides the file.

Other pages have the options of [the library](library.md), and the settings of
[databases](http.md#settings) and [sinks](changes.md#sinks).

## Client commands

Every command that connects to nodes has these options. For them, it also reads the
[shared variables](shell.md#users-and-certificates), such as \`QUORLITE_URL\`.

${tableOf(HEAD, rowsOf(optionEntries(accessOptions)))}`;

/** Returns the page with the options of all commands. An option is described only once. */
export function optionsPage(): string {
  const described = new Map<string, string>();
  const sections = leavesOf(makeProgram(() => {})).map(([name, command]) => {
    const spec = SPECS.get(command);
    const head = `## ${name}\n\n${escaped(command.summary())}\n\n`;
    if (spec === undefined) throw new Error(`The command ${name} has no specification`);
    if (!('options' in spec)) return `${head}<pre>\n${escaped(spec.notes.trim())}\n</pre>\n`;
    const all = optionEntries(spec.options);
    const rows = rowsOf(all.filter(([, { shared }]) => shared === undefined));
    for (const row of rows) if (!described.has(row.join())) described.set(row.join(), name);
    const owners = Map.groupBy(rows, (row) => described.get(row.join()) ?? name);
    const parts = [...owners].map(([owner, owned]) => {
      if (owner === name) return tableOf(HEAD, owned);
      const link = `[${owner}](#${owner.replaceAll(' ', '-')})`;
      const taken = owned.map((row) => row.join());
      const left = [...described].flatMap(([row, at]) =>
        at === owner && !taken.includes(row) ? [row] : [],
      );
      if (left.length === 0 || left.length >= taken.length)
        return `As for ${link}: ${flagsOf(taken)}.\n`;
      return `The options in the table of ${link}, except ${flagsOf(left)}.\n`;
    });
    const kind = rows.length < all.length ? 'A [client command](#client-commands). ' : '';
    const variables = `${kind}Variables begin with \`${spec.envPrefix}\`.\n`;
    return `${head}${[variables, ...parts].join('\n')}`;
  });
  return [INTRODUCTION, ...sections].join('\n');
}

function leavesOf(parent: Command, prefix = ''): (readonly [name: string, command: Command])[] {
  return parent.commands.flatMap((command) => {
    const name = prefix + command.name();
    return command.commands.length === 0
      ? [[name, command] as const]
      : leavesOf(command, `${name} `);
  });
}

function flagsOf(rows: readonly string[]): string {
  return rows.map((row) => `\`${/--[\w-]+/.exec(row)?.[0]}\``).join(', ');
}

function rowsOf(options: ReturnType<typeof optionEntries>): string[][] {
  return options.map(([name, spec]) => rowOf(name, spec));
}

function rowOf(name: string, spec: OptionSpec<unknown>): string[] {
  const { about, short, placeholder, limit, defaultText } = spec;
  const flag = `${short === '' ? '' : `-${short}, `}--${kebabCase(name)} ${placeholder}`.trim();
  const usual = defaultText === '' || placeholder === '' ? '' : `\`${defaultText}\``;
  return [`\`${flag}\``, escaped(limit === '' ? about : `${about} (${limit})`), usual];
}
