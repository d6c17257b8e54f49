/** Writes quorlite(1) from the table of commands. See groff_man(7). */

import type { Command, Option } from 'commander';

import { VERSION } from '../../base/pure/version.ts';
import { SPECS } from '../command.ts';

/** The glyphs of characters that roff would interpret, or replace with typographic ones. */
const GLYPHS: Readonly<Record<string, string>> = {
  '\\': '\\e',
  '-': '\\-',
  "'": '\\(aq',
  '"': '\\(dq',
  '`': '\\(ga',
  '~': '\\(ti',
  '^': '\\(ha',
  '…': '...',
};

const HEAD = `.TH QUORLITE 1 "" "quorlite ${VERSION}" "User Commands"
.nr HY 0
.nh
.ad l
.SH NAME
quorlite \\- SQLite that survives the loss of machines
.SH SYNOPSIS
.B quorlite
.I command
.RI [ options ]
.RI [ arguments ]
.SH DESCRIPTION`;

const TAIL = `.SH ENVIRONMENT
Each option has a variable: the command's prefix, and the option's name in capitals with
underscores. A flag overrides a variable, which overrides the file of
.BR \\-\\-config .
Commands that connect to nodes also read shared variables, such as
.BR QUORLITE_URL .
.SH EXIT STATUS
0 means success, 1 a failure, and 2 a malformed command line.
Nodes, and commands that run a program, have further codes.
.SH SEE ALSO
.B quorlite help README.md
lists the pages of the manual.
`;

/** Returns the page. An option that several commands share is described at the first of them. */
export function manPage(program: Command): string {
  const owners = new Map<string, Command>();
  return [
    HEAD,
    ...descriptionOf(program),
    '.SH OPTIONS',
    ...program.createHelp().visibleOptions(program).flatMap(optionItem),
    '.SH COMMANDS',
    ...leavesOf(program).flatMap((one) => [...introductionOf(one), ...optionsOf(one, owners)]),
    TAIL,
  ].join('\n');
}

function leavesOf(command: Command): Command[] {
  return command.commands.length === 0 ? [command] : command.commands.flatMap(leavesOf);
}

function introductionOf(command: Command): string[] {
  const spec = SPECS.get(command);
  const hasVariables = spec !== undefined && 'options' in spec && command.options.length > 0;
  return [
    `.SS "${roff(`${nameOf(command)} ${command.usage()}`)}"`,
    ...descriptionOf(command),
    ...command.registeredArguments.flatMap((one) => item(one.name(), one.description)),
    ...(spec?.notes ? ['.PP', roff(spec.notes.trim())] : []),
    ...(hasVariables ? ['.PP', `Its variables begin with ${spec.envPrefix}.`] : []),
  ];
}

/** A description is a summary, and may have a paragraph of examples. */
function descriptionOf(command: Command): string[] {
  const [summary = '', ...examples] = command.description().split('\n\n');
  return [roff(summary), ...examples.flatMap((text) => ['.PP', '.EX', roff(text), '.EE'])];
}

/** `owners` has the command at which each option is described, and gains this one's. */
function optionsOf(command: Command, owners: Map<string, Command>): string[] {
  const keyOf = ({ flags, description }: Option): string => `${flags} ${description}`;
  const groups = Map.groupBy(command.options, (option) => owners.get(keyOf(option)) ?? command);
  const own = groups.get(command) ?? [];
  groups.delete(command);
  for (const option of own) owners.set(keyOf(option), command);
  const references = [...groups].flatMap(([owner, options]) => [
    '.PP',
    roff(`As for ${nameOf(owner)}: ${options.map(({ long }) => long).join(', ')}.`),
  ]);
  return [...own.flatMap(optionItem), ...references];
}

function nameOf(command: Command): string {
  return command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`;
}

function optionItem({ flags, description }: Option): string[] {
  return item(flags, description);
}

function item(term: string, about: string): string[] {
  return ['.TP', `\\fB${roff(term)}\\fR`, roff(about)];
}

function roff(text: string): string {
  return text.replaceAll(/\W/g, (sign) => GLYPHS[sign] ?? sign).replaceAll(/^\./gm, '\\&.');
}
