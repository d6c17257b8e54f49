// Describes what a built package offers to programs, by asking it as they would.

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { loadSync } from '@grpc/proto-loader';

import { Project } from '../project.ts';
import { address, Site } from '../site.ts';

/** Facts by subject, such as `--http <>` for `command serve`. Later releases must keep each. */
export type Surface = Record<string, readonly string[]>;

/** What a package does not list, and can only be asked about. */
export interface Questions {
  /** Lines with a method, a target and maybe a body. They go to one new node, in order. */
  readonly requests: readonly string[];
  /** The flags of the commands that parse them in the style of Go, apart from their help. */
  readonly flags: Surface;
}

/** Returns the requests of all releases. A later one may depend on what an earlier one has done. */
export function allRequests(): string[] {
  const text = readFileSync(join(import.meta.dirname, 'requests.txt'), 'utf8');
  return text.trim().split('\n');
}

/** Describes the exports, commands and gRPC services of the package that is built in `root`. */
export async function describePackage(root: string): Promise<Surface> {
  await using project = new Project(root);
  return {
    ...(await exportsOf(project, root)),
    ...(await commandsOf(project, [])),
    ...servicesOf(root),
  };
}

/** Describes the answers of that package, and the commands of its shells, which need a node. */
export async function describeAnswers(root: string, questions: Questions): Promise<Surface> {
  await using site = await Site.create(root);
  // A release without the background check ignores this variable, but would refuse the flag.
  site.env['QUORLITE_SCRUB_PAUSE'] = '1s';
  site.start(['serve', '--id', 'n1', '--http', address(1), '--peer', address(2)]);
  const surface: Surface = {};
  for (const [command, flags] of Object.entries(questions.flags))
    surface[`flags of ${command}`] = await acceptedFlags(site, command, flags);
  await site.ready(1);
  const shells = { shell: site.url(1), rqlite: `--port=${site.port(1)}` };
  for (const [shell, node] of Object.entries(shells)) {
    const { stdout } = await site.start([shell, node], '.help\n').ended();
    surface[`dot-commands of ${shell}`] = stdout.match(/^\.\w+/gm) ?? [];
  }
  if (questions.requests.some((one) => one.startsWith('GET /redundancy')))
    await untilFirstReports(site);
  for (const request of questions.requests) surface[`http ${request}`] = await ask(site, request);
  return surface;
}

/** Returns the names by which programs import the package, with the files of their types. */
export function exportPaths(root: string): [name: string, declarations: string][] {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    exports: Record<string, { types?: string }>;
  };
  return Object.entries(exports).flatMap(([path, { types }]) =>
    types === undefined ? [] : [[join('quorlite', path), types]],
  );
}

/** The values that each path exports. types.ts compares their members, and the exported types. */
async function exportsOf(project: Project, root: string): Promise<Surface> {
  const surface: Surface = {};
  for (const [name] of exportPaths(root))
    surface[`exports of ${name}`] = Object.keys(await project.import<object>(name));
  return surface;
}

/** The flags, choices, variables and keys in the help of a command and of its subcommands. */
async function commandsOf(project: Project, words: readonly string[]): Promise<Surface> {
  const help = await fullHelpOf(project, words);
  const all = (pattern: RegExp, text = help): string[][] => [...text.matchAll(pattern)];
  const options = all(/^ {2}(?:(-\w), )?--([\w-]+)(?: <(.*?)>)?(.*(?:\n {3}.*)*)/gm);
  const facts = options.flatMap(([, short, name, value, about = '']) => {
    const [choices = ''] =
      /.*\|.*/.exec(value ?? '') ?? /(?<=: )[\w-]+(?:,\s+[\w-]+){2,}/.exec(about) ?? [];
    return [
      `--${name}${value === undefined ? '' : ' <>'}`,
      ...(short === undefined ? [] : [`${short} is --${name}`]),
      ...all(/[\w-]+/g, choices).map(([choice]) => `--${name} ${choice}`),
    ];
  });
  // The help gives the variable of one option as an example for all.
  const [, example = ''] =
    /(?:environment|variable) \((?:e\.g\. )?(QUORLITE_\w+)\)/.exec(help) ?? [];
  const names = options.map(([, , name = '']) => name.toUpperCase().replaceAll('-', '_'));
  const [named] = names
    .filter((name) => example.endsWith(`_${name}`))
    .sort((a, b) => b.length - a.length);
  if (named !== undefined) facts.push(`options in $${example.slice(0, -named.length)}*`);
  if (/ = "…"/.test(help)) facts.push('options in the file');
  if (/^ {2}all /m.test(help)) {
    // A command with flags in the style of Go lists them, and its actions, in its notes.
    facts.push(...all(/(?<= )-[a-z][\w-]*/g).map(([flag = '']) => flag));
    const [, actions = ''] = /^Commands:\n(.*?)\n\n/ms.exec(help) ?? [];
    facts.push(...all(/[a-z][a-z-]+/g, actions).map(([action]) => `action ${action}`));
  }
  const surface: Surface = { [['command', ...words].join(' ')]: [...new Set(facts)] };
  // The commands follow the options, under one heading or under several.
  const [, commands = ''] =
    /^Usage: .*\[command\]$[^]*?^Options:\n[^]*?\n\n([^]*)/m.exec(help) ?? [];
  for (const [, name = ''] of all(/^ {2}(\w[\w-]*)/gm, commands))
    if (name !== 'help') Object.assign(surface, await commandsOf(project, [...words, name]));
  return surface;
}

async function fullHelpOf(project: Project, words: readonly string[]): Promise<string> {
  const { stdout } = await project.call([...words, '--help']);
  if (!stdout.includes('--help-all')) return stdout;
  return (await project.call([...words, '--help-all'])).stdout;
}

/** Returns the flags that a command accepts. It names the first one that it refuses, and exits. */
async function acceptedFlags(
  site: Site,
  command: string,
  flags: readonly string[],
): Promise<string[]> {
  if (flags.length === 0) return [];
  const all = [...flags, '-end-of-test'];
  const args = [...command.split(' '), ...all.map((flag) => `${flag}=`), 'unused'];
  const { stderr } = await site.start(args).ended();
  const refused = all.indexOf(/Cannot use (-[\w-]+):/.exec(stderr)?.[1] ?? '');
  if (refused < 0) throw new Error(`Unexpected output of ${command}: ${stderr}`);
  // A flag may be refused only in combination with earlier ones.
  const later = await acceptedFlags(site, command, flags.slice(Math.max(refused, 1)));
  return [...flags.slice(0, refused), ...later];
}

/** The methods, fields and constants of the package's .proto files. */
function servicesOf(root: string): Surface {
  const includeDirs = [join(root, 'proto')];
  const files = globSync('**/*.proto', { cwd: join(root, 'proto') });
  const definitions = Object.entries(loadSync(files, { includeDirs, keepCase: true }));
  const surface: Surface = {};
  for (const [name, definition] of definitions) {
    if ('format' in definition) {
      const { field, value } = definition.type as Record<string, Record<string, string | number>[]>;
      surface[`grpc ${name}`] = (field ?? value ?? []).map((one) =>
        ['name', 'number', 'label', 'type', 'typeName']
          .flatMap((key) => one[key] ?? [])
          .join(' ')
          .trim(),
      );
      continue;
    }
    const side = (isStream: boolean, type: object): string =>
      `${isStream ? 'stream ' : ''}${(type as { name: string }).name}`;
    surface[`grpc ${name}`] = Object.entries(definition).map(([method, one]) => {
      const request = side(one.requestStream, one.requestType.type);
      return `${method}(${request}) returns ${side(one.responseStream, one.responseType.type)}`;
    });
  }
  return surface;
}

/** Waits for the first count of copies and the first background check, which change the status. */
async function untilFirstReports(site: Site): Promise<void> {
  await site.eventually(async () => {
    const status = await site.json<{ scrub: { passes: number } }>(1, 'GET /status');
    assert.ok('redundancy' in status && status.scrub.passes > 0);
  });
}

/** Sends a request, and returns the status, the error code and the shape of the response. */
async function ask(site: Site, request: string): Promise<string[]> {
  const [, line = '', body = null] = /^(\S+ \S+)(?: (.*))?$/.exec(request) ?? [];
  const headers = line.endsWith('/db/load') ? { 'content-type': 'text/plain' } : {};
  const response = await site.fetch(1, line, { body, headers });
  const [type = 'no type'] = response.headers.get('content-type')?.split(';') ?? [];
  const code = response.headers.get('x-quorlite-error');
  const facts = [`status ${response.status}`, ...(code === null ? [] : [`error ${code}`])];
  if (response.ok) facts.push(type);
  // Streams do not end, and profiles have V8's format.
  if (!response.ok || /changes|pprof|cursor/.test(line)) {
    await response.body?.cancel();
    return facts;
  }
  const text = await response.text();
  if (line === 'GET /metrics') facts.push(...metricsIn(text));
  if (text.startsWith('\u001f')) facts.push('gzip');
  if (type === 'application/json' && text !== '') facts.push(...shapeOf(JSON.parse(text), ''));
  if (type === 'application/json' && text.startsWith('{\n')) facts.push('indented');
  return [...new Set(facts)];
}

/** The kind of each metric, and the names of its labels. */
function metricsIn(text: string): string[] {
  const kinds = [...text.matchAll(/^# TYPE (.*)/gm)].map(([, metric = '']) => metric);
  const labels = [...text.matchAll(/^(\w+)\{(.*)\}/gm)].flatMap(([, metric, pairs = '']) =>
    [...pairs.matchAll(/(\w+)="/g)].map(([, label]) => `${metric}{${label}}`),
  );
  // A node has a problem only by chance. test/cluster/problem-kinds.test.ts checks those labels.
  return [...kinds, ...labels.filter((label) => !label.startsWith('quorlite_problems{'))];
}

/** The path and type of each value in a JSON document, and the number of results. */
function shapeOf(value: unknown, path: string): string[] {
  if (Array.isArray(value)) {
    const length = path === '.results' ? [`${value.length} results`] : [];
    return [...length, ...value.flatMap((item) => shapeOf(item, `${path}[]`))];
  }
  if (typeof value !== 'object' || value === null)
    return [`${path} ${value === null ? 'null' : typeof value}`];
  return Object.entries(value).flatMap(([key, item]) => shapeOf(item, `${path}.${key}`));
}
