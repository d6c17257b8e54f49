// Records the public surface of a release, from the release itself:
//
//   node test/releases/surface/record.ts 0.2
//
// It writes surface.json, and types.br with the type declarations, to the folder of the release.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { checkout } from '../../../scripts/release/checkout.ts';
import { pack } from '../pack.ts';
import { keptPath, releaseOf } from '../releases.ts';
import {
  allRequests,
  describeAnswers,
  describePackage,
  exportPaths,
  type Surface,
} from './describe.ts';

const release = releaseOf(process.argv[2] ?? '');
const root = await checkout(release.commit);

const all = allRequests();
const parameters = inSources(
  'parameters.ts',
  /values\.(?:has|get)\('(\w+)'|^const [A-Z]+ = \[(.*)\]/gm,
)
  .flatMap((names) => names.match(/\w+/g) ?? [])
  .concat('seconds');
const parametersOf = (request: string): string[] =>
  request.split(' ')[1]?.match(/(?<=[?&])\w+/g) ?? [];
// A node ignores parameters that it does not know. That is no promise.
const requests = all.filter((one) => parametersOf(one).every((name) => parameters.includes(name)));
const unasked = [
  ...parameters.filter((name) => !all.some((one) => parametersOf(one).includes(name))),
  ...inSources('*routes.ts', /^ *(?:return \{ )?'(\/[\w/]*)\*?': /gm).filter(
    (path) => !all.some((one) => one.includes(` ${path}`)),
  ),
];
assert.deepEqual(unasked, [], 'requests.txt lacks routes or parameters of this release');

const listed = await describePackage(root);
const flags: Surface = {};
for (const [subject, facts] of Object.entries(listed))
  flags[subject.replace('command ', '')] = facts.filter((fact) => /^-\w[\w-]*$/.test(fact));
// The help of rqlited does not list its flags. With -version, it would not look at the others.
flags['rqlited'] = inSources('rqlited/flags.ts', /^ {2}'?([a-z-]+)'?: /gm)
  .filter((name) => name !== 'version')
  .map((name) => `-${name}`);
const surface = { ...listed, ...(await describeAnswers(root, { requests, flags })) };
const offered = Object.entries(surface).filter(([subject, facts]) => {
  const isAbsent = ['status 404', 'status 405', 'status 501'].includes(facts[0] ?? '');
  return subject.startsWith('http ')
    ? !isAbsent || facts.includes('error unknown-database')
    : facts.length > 0;
});
fs.mkdirSync(keptPath(release, ''), { recursive: true });
fs.writeFileSync(keptPath(release, 'surface.json'), JSON.stringify(Object.fromEntries(offered)));

using kept = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-types-'));
const files = new Set(exportPaths(root).map(([, file]) => join(file)));
for (const file of files) {
  const text = fs.readFileSync(join(root, file), 'utf8');
  for (const [, path] of text.matchAll(/(?:from |import\()['"](\.[^'"]*?)\.[jt]s['"]/g))
    files.add(join(dirname(file), `${path}.d.ts`));
  fs.mkdirSync(dirname(join(kept.path, file)), { recursive: true });
  fs.writeFileSync(join(kept.path, file), text.replaceAll(/^ *\/\*\*.*?\*\/\n/gms, ''));
}
fs.cpSync(join(root, 'package.json'), join(kept.path, 'package.json'));
pack(kept.path, keptPath(release, 'types.br'));

/** Returns what the groups of `pattern` match in the release's source files with this name. */
function inSources(name: string, pattern: RegExp): string[] {
  return fs
    .globSync(join(root, 'src/**', name))
    .flatMap((file) => [...fs.readFileSync(file, 'utf8').matchAll(pattern)])
    .map(([, ...groups]) => groups.join(''));
}
