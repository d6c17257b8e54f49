import type { Command } from 'commander';

import { SPECS } from '../../src/cli/command.ts';
import { accessOptions } from '../../src/cli/options/access.ts';
import { kebabCase, optionEntries, type OptionSpec } from '../../src/cli/options/table.ts';
import { makeProgram } from '../../src/cli/run.ts';
import { type Definition, escaped, listOf } from './markdown.ts';

/** A command without subcommands. */
interface Leaf {
  readonly name: string;
  readonly summary: string;
  readonly envPrefix: string;
  /** Whether it connects to nodes, and so has the options of all client commands. */
  readonly isClient: boolean;
  /** The descriptions of its other options. */
  readonly options: readonly Definition[];
}

/** These commands imitate other products, and their own pages and `--help` describe them. */
const IMITATIONS: Readonly<Record<string, string>> = {
  rqlited: 'rqlite.md#flags',
  rqlite: 'shell.md#for-scripts-that-use-rqlites-shell',
  marmot: 'marmot.md',
  resqlite: 'resqlite.md',
  craq: 'key-value.md#the-commands-of-go-craq',
};

const INTRODUCTION = `# Options

An option is a flag such as \`--http-advertise\`, or a variable such as \`QUORLITE_HTTP_ADVERTISE\`.
A command with \`--config\` also reads it from that TOML file, as \`http-advertise\`. A flag
overrides a variable, which overrides the file.

A flag whose value ends with an ellipsis is a list, and each repetition adds to it. If another flag
is repeated, its last value counts, and the command warns. A command that takes only one
\`--volume\` or \`--path\` refuses a second.
`;

const CLIENTS = `## Client commands

These commands connect to nodes. Their variables begin with the command's first word, as in
\`QUORLITE_SHELL_DB\`, or for \`volume\` with both words, as in \`QUORLITE_VOLUME_LS_AT\`.
All have the following options, which they also read from
[shared variables](shell.md#users-and-certificates) such as \`QUORLITE_URL\`.
`;

/** Returns the page with the options of all commands. An option is described only once. */
export function optionsPage(): string {
  const leaves = leavesOf(makeProgram(() => {}))
    .filter(([name]) => !(firstWordOf(name) in IMITATIONS))
    .map(([name, command]) => leafOf(name, command));
  // The options of a node belong to `serve`, although `--help` lists `run` first.
  const serve = leaves.filter(({ name }) => name === 'serve');
  const local = [...serve, ...leaves.filter((leaf) => !leaf.isClient && !serve.includes(leaf))];
  const clients = leaves.filter(({ isClient }) => isClient);
  const all = [...local, ...clients];
  const imitations = Object.entries(IMITATIONS).map(([name, page]) => `[\`${name}\`](${page})`);
  return [
    INTRODUCTION,
    '## Nodes and local commands\n\nTheir variables begin with `QUORLITE_`, unless noted.\n',
    ...local.map((leaf) => sectionOf(leaf, all)),
    CLIENTS,
    listOf(optionEntries(accessOptions).map(([name, spec]) => describe(name, spec))),
    ...clients.map((leaf) => sectionOf(leaf, all)),
    `## Commands of other products\n\n\`--help\` describes ${imitations.join(', ')}.\n`,
  ].join('\n');
}

/** Describes the options that no earlier command of `all` has, and links to the others. */
function sectionOf(leaf: Leaf, all: readonly Leaf[]): string {
  const ownerOf = (option: Definition): Leaf =>
    all.find(({ options }) => has(options, option)) ?? leaf;
  const owners = Map.groupBy(leaf.options, ownerOf);
  const others = [...owners.keys()].filter((owner) => owner !== leaf);
  const models = others.filter((owner) => takesMost(leaf, owner, owners.get(owner) ?? []));
  const covers = (model: Leaf, owner: Leaf): boolean =>
    model !== owner && (owners.get(owner) ?? []).every((option) => has(model.options, option));
  const links = others
    .filter((owner) => !models.some((model) => covers(model, owner)))
    .map((owner) =>
      models.includes(owner) ? linkToAll(leaf, owner) : linksToEach(owner, owners.get(owner) ?? []),
    );
  const usual = usualPrefixOf(leaf);
  const sentences = [escaped(leaf.summary)];
  if (links.length > 0) sentences.push(`Takes ${links.join(', ')}.`);
  if (leaf.envPrefix !== usual) sentences.push(`Variables begin with \`${leaf.envPrefix}\`.`);
  const head = `### ${leaf.name}\n\n${sentences.join(' ')}\n`;
  const own = owners.get(leaf);
  return own === undefined ? head : `${head}\n${listOf(own)}`;
}

/** Returns the prefix of a command's variables by the rule that the page states. */
function usualPrefixOf({ name, isClient }: Leaf): string {
  if (!isClient) return 'QUORLITE_';
  const words = firstWordOf(name) === 'volume' ? name : firstWordOf(name);
  return `QUORLITE_${words.toUpperCase().replaceAll(' ', '_')}_`;
}

/** Whether it is shorter to name the options of `owner` that `leaf` lacks than those it `takes`. */
function takesMost(leaf: Leaf, owner: Leaf, takes: readonly Definition[]): boolean {
  return takes.length > lackedBy(leaf, owner).length + 1;
}

/** The link also stands for the options that `owner` takes from other commands. */
function linkToAll(leaf: Leaf, owner: Leaf): string {
  const lacked = lackedBy(leaf, owner);
  const except = lacked.length === 0 ? '' : ` except ${lacked.map(flagOf).join(', ')}`;
  return `the options of [${owner.name}](${anchorOf(owner)})${except}`;
}

function linksToEach(owner: Leaf, taken: readonly Definition[]): string {
  return taken.map((option) => `[${flagOf(option)}](${anchorOf(owner)})`).join(', ');
}

function lackedBy(leaf: Leaf, owner: Leaf): Definition[] {
  return owner.options.filter((option) => !has(leaf.options, option));
}

function anchorOf({ name }: Leaf): string {
  return `#${name.replaceAll(' ', '-')}`;
}

function leafOf(name: string, command: Command): Leaf {
  const spec = SPECS.get(command);
  if (spec === undefined || !('options' in spec))
    throw new Error(`The command ${name} has no table of options`);
  const all = optionEntries(spec.options);
  const own = all.filter(([, { shared }]) => shared === undefined);
  return {
    name,
    summary: command.summary(),
    envPrefix: spec.envPrefix,
    isClient: own.length < all.length,
    options: own.map(([key, option]) => describe(key, option)),
  };
}

function leavesOf(parent: Command, prefix = ''): (readonly [name: string, command: Command])[] {
  return parent.commands.flatMap((command) => {
    const name = prefix + command.name();
    return command.commands.length === 0
      ? [[name, command] as const]
      : leavesOf(command, `${name} `);
  });
}

function firstWordOf(name: string): string {
  return name.replace(/ .*/, '');
}

function has(options: readonly Definition[], option: Definition): boolean {
  return options.some((other) => other.join() === option.join());
}

function flagOf([term]: Definition): string {
  return `\`${/--[\w-]+/.exec(term)?.[0]}\``;
}

function describe(name: string, spec: OptionSpec<unknown>): Definition {
  const { about, short, placeholder, limit, defaultText } = spec;
  const flag = `${short === '' ? '' : `-${short}, `}--${kebabCase(name)} ${placeholder}`.trim();
  const usual = defaultText === '' || placeholder === '' ? '' : `default: \`${defaultText}\``;
  const notes = [escaped(limit), usual].filter((note) => note !== '').join('; ');
  return [`\`${flag}\``, notes === '' ? escaped(about) : `${escaped(about)} (${notes})`];
}
