import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../root.ts';
import { listOf } from './markdown.ts';

/** A public property or method of an interface or a class. */
interface Member {
  readonly name: string;
  /** What follows the name, on one line and without a body. */
  readonly declaration: string;
  readonly isMethod: boolean;
  /** The doc comment as Markdown, up to its first tag. */
  readonly comment: string;
}

/** The names of types, by their file in `src/`. */
type Types = Readonly<Record<string, readonly string[]>>;

const OPTIONS: Readonly<Record<string, Types>> = {
  'Options of `open()`': { 'node/open': ['OpenOptions'] },
  'Fields of `http` and `grpc`': { 'node/server-settings': ['HttpSettings'] },
  'Fields of `tls` in `open()`, with paths of PEM files': {
    'base/net/tls-credentials': ['CertificateFiles'],
    'base/net/tls-settings': ['ServerTlsSettings', 'PeerTlsSettings'],
  },
  'Options of `connect()`': {
    'sdk/remote/connect': ['ConnectOptions'],
    'sdk/remote/credentials': ['Credentials'],
    'sdk/remote/sender': ['SenderOptions'],
  },
  'Fields of `tls` in `connect()`, as PEM text': { 'sdk/remote/credentials': ['TlsOptions'] },
  'Options of both': { 'sdk/api/options': ['Defaults'] },
  'Options of a statement': { 'sdk/api/options': ['CallOptions', 'ReadOptions'] },
  'Options of a transaction': { 'sdk/api/transaction': ['TransactionOptions'] },
};

/** The options of `open()` that have the meaning and the default of a flag of `serve`. */
const FLAGS: Readonly<Record<string, string>> = {
  role: 'role',
  zone: 'zone',
  copies: 'copies',
  replaceAfterMs: 'replace-after',
  scrubBytesPerSecond: 'scrub-rate',
  scrubPauseMs: 'scrub-pause',
  auth: 'auth',
  jwtKey: 'jwt-key',
  functions: 'functions',
  autoBackup: 'auto-backup',
  autoRestore: 'auto-restore',
  historyBytesMax: 'history-size',
  keepFree: 'keep-free',
  archive: 'archive',
  archiveKey: 'archive-key',
  archiveRetentionMs: 'archive-retention',
  restoreFrom: 'restore-from',
  electionTimeoutMs: 'election-timeout',
  heartbeatIntervalMs: 'heartbeat',
  readWorkers: 'read-workers',
  writeTimeoutMs: 'write-timeout',
};

/** The objects of a database, by the expression that reaches each. */
const OBJECTS: Readonly<Record<string, Types>> = {
  db: { 'sdk/api/queries': ['Queries'], 'sdk/api/quorlite': ['Quorlite'] },
  'db.databases': { 'sdk/api/databases': ['Databases'] },
  'db.users': { 'sdk/api/users': ['Users'] },
  'db.cluster': { 'sdk/api/cluster': ['Cluster'] },
};

const INTRODUCTION = `# Reference of \`open()\` and \`connect()\`

[The library](../guide/library.md) has examples, and the type declarations
have the details of each method.
Times are in milliseconds. \`open()\` requires only \`directory\`, and \`connect()\` only
\`nodes\`. A server requires \`listen\`, and its TLS \`cert\` and \`key\`. \`grpc\` has no
\`allowOrigin\` or \`writeQueue\`.
`;

/** A member on the first level of a body, with its doc comment if it has one. */
const MEMBER =
  /^(?: {2}\/\*\*((?:[^*]|\*(?!\/))*)\*\/\n)? {2}(readonly |async \*?|get )?(\w+)[?:<(]/gm;

/** A declaration ends where its body begins, or with a semicolon outside an inner object. */
const DECLARATION = /^.*?(?:\)[^\n]*\{|;(?!\n {4}|\n {2}\}))$/ms;

/** Returns the page about the library. Its texts are the doc comments of the types. */
export function apiPage(): string {
  const options = Object.entries(OPTIONS).map(([title, types]) => {
    const items = membersOf(types).map((member) => [optionOf(member), meaningOf(member)] as const);
    return `## ${title}\n\n${listOf(items)}`;
  });
  const objects = Object.entries(OBJECTS).map(([path, types]) => {
    const items = membersOf(types).map((member) => [callOf(member), summaryOf(member)] as const);
    return `## \`${path}\`\n\n${listOf(items)}`;
  });
  return [INTRODUCTION, ...options, ...objects].join('\n');
}

/** Returns the members of several types. Of two with one name, the first counts. */
function membersOf(types: Types): readonly Member[] {
  const members = Object.entries(types).flatMap(([file, names]) => {
    const source = readFileSync(join(ROOT, `src/${file}.ts`), 'utf8');
    return names.flatMap((name) => readMembers(source, name));
  });
  return members.filter((member) => members.find(({ name }) => name === member.name) === member);
}

/** Reads a type from formatted source. Throws if it is missing, or a member has no comment. */
function readMembers(source: string, type: string): readonly Member[] {
  const pattern = new RegExp(
    String.raw`^export (?:interface|class) ${type}\b.*?\{\n(.*?)^\}`,
    'ms',
  );
  const body = pattern.exec(source)?.[1];
  if (body === undefined) throw new Error(`There is no type ${type}`);
  const matches = [...body.matchAll(MEMBER)].filter(({ 3: name }) => name !== 'constructor');
  return matches.map(({ 0: start, 1: comment, 2: modifier, 3: name = '', index }) => {
    if (comment === undefined) throw new Error(`${type}.${name} has no comment`);
    const rest = body.slice(index + start.length - 1);
    const [declaration = ''] = DECLARATION.exec(rest) ?? [];
    const isMethod = modifier !== 'readonly ' && modifier !== 'get ';
    return { name, declaration: oneLine(declaration), isMethod, comment: markdownOf(comment) };
  });
}

function oneLine(code: string): string {
  return code.replaceAll(/\/\*\*.*?\*\/|readonly /g, '').replaceAll(/\s+/g, ' ');
}

function markdownOf(comment: string): string {
  const [text = ''] = comment.replaceAll(/(?:\n *\*?)+ */g, ' ').split(/ @\w+ /);
  return text.trim().replaceAll(/docs\/([\w-]+)\/([\w-]+\.md)/g, '[$2](../$1/$2)');
}

/** Shows an option with its type, or with the names of its fields if the type has no name. */
function optionOf({ name, declaration }: Member): string {
  const [, type = ''] = /^\??: (.*);$/.exec(declaration) ?? [];
  const fields = [...type.matchAll(/(\w+\??):/g)].map(([, field]) => field);
  if (type.includes('&')) fields.push('…');
  const shown = type.startsWith('{') ? `{ ${fields.join(', ')} }` : type;
  return `\`${name}: ${shown.replace(' | undefined', '')}\``;
}

/** Shows a method with the names of its parameters, or a property by its name. */
function callOf({ name, declaration, isMethod }: Member): string {
  if (!isMethod) return `\`${name}\``;
  if (declaration.includes('...given')) return `\`${name}(sql, parameters?, options?)\``;
  const list = declaration.slice(declaration.indexOf('(') + 1);
  // The parameters of a callback are not parameters of the method.
  const own = list.replaceAll(/\([^()]*\) =>/g, '').replace(/\{.*?\}:/, 'options:');
  const parameters = [...own.matchAll(/(\w+\??): [^,=]*(=)?/g)].map(([, parameter, initial]) =>
    initial === undefined ? parameter : `${parameter}?`,
  );
  return `\`${name}(${parameters.join(', ')})\``;
}

function meaningOf({ name, comment }: Member): string {
  const flag = FLAGS[name];
  return flag === undefined ? comment : `As [\`--${flag}\`](options.md#serve).`;
}

function summaryOf({ comment }: Member): string {
  return comment.replace(/(?<=\.) [A-Z`].*/, '');
}
