import type { Command } from 'commander';

import { SPECS } from '../../src/apps/cli/command.ts';
import { kebabCase, optionEntries, type OptionSpec } from '../../src/apps/cli/options/table.ts';
import { makeProgram } from '../../src/apps/cli/run.ts';
import { escaped, tableOf } from './markdown.ts';

const INTRODUCTION = `# Options

An option is a flag such as \`--http-advertise\`, or a variable with its command's prefix, such as
\`QUORLITE_HTTP_ADVERTISE\`. A command with \`--config\` also reads it from that TOML file, as
\`http-advertise\`. A flag overrides a variable, which overrides the file.

Other pages have the options of [the library](library.md), and the settings of
[databases](http.md#settings) and [sinks](changes.md#sinks).
`;

/** Returns the page with the options of all commands. An option is described only once. */
export function optionsPage(): string {
  const described = new Map<string, string>();
  const sections = leavesOf(makeProgram(() => {})).map(([name, command]) => {
    const spec = SPECS.get(command);
    const head = `## ${name}\n\n${escaped(command.summary())}\n\n`;
    if (spec === undefined) throw new Error(`The command ${name} has no specification`);
    if (!('options' in spec)) return `${head}<pre>\n${escaped(spec.notes.trim())}\n</pre>\n`;
    const rows = optionEntries(spec.options).map(([option, one]) => rowOf(option, one));
    for (const row of rows) if (!described.has(row.join())) described.set(row.join(), name);
    const owners = Map.groupBy(rows, (row) => described.get(row.join()) ?? name);
    const parts = [...owners].map(([owner, owned]) => {
      if (owner === name) return tableOf(['option', 'meaning', 'default'], owned);
      const flags = owned.map(([flag = '']) => `\`${/--[\w-]+/.exec(flag)?.[0]}\``).join(', ');
      return `As for [${owner}](#${owner.replaceAll(' ', '-')}): ${flags}.\n`;
    });
    return `${head}${[`Variables begin with \`${spec.envPrefix}\`.\n`, ...parts].join('\n')}`;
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

function rowOf(name: string, spec: OptionSpec<unknown>): string[] {
  const { about, short, placeholder, limit, defaultText } = spec;
  const flag = `${short === '' ? '' : `-${short}, `}--${kebabCase(name)} ${placeholder}`.trim();
  const usual = defaultText === '' || placeholder === '' ? '' : `\`${defaultText}\``;
  return [`\`${flag}\``, escaped(limit === '' ? about : `${about} (${limit})`), usual];
}
