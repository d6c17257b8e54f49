// Tier: long

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { ROOT } from '../../../scripts/root.ts';
import { unpack } from '../pack.ts';
import { TESTED_RELEASES, TESTED_ROOT } from '../project.ts';
import { keptPath, type Release } from '../releases.ts';
import {
  allRequests,
  describeAnswers,
  describePackage,
  exportPaths,
  type Questions,
  type Surface,
} from './describe.ts';
import { type Declarations, TypeCompiler } from './types.ts';

/** Recorded answers that a later release changed on purpose. */
const CORRECTED: Readonly<Record<string, readonly string[]>> = {
  '0.1': [
    // The page is for people. It now redirects to the console, as rqlite's does.
    'http GET /',
    // An unknown node is the client's error, and no longer status 500.
    'http POST /leader {"id":"missing"}',
    // The parameter was refused as unsupported.
    'http GET /db/query?q=SELECT+id+FROM+t&associative&qualify_columns',
  ],
  '0.2': [
    // A stream that the client has not closed has a baton, as Hrana requires.
    'http POST /dev/a/v3/pipeline ' +
      '{"requests":[{"type":"execute","stmt":{"sql":"SELECT * FROM t"}}]}',
  ],
};

/** Single facts that changed on purpose. The rest of their answers must stay. */
const CORRECTED_FACTS = [
  // Clients took the empty list for a success, so it now repeats the error.
  'http GET /db/query?q=SELECT+1&min_index=1000000&timeout=100ms: 0 results',
];

const kept = new Map(TESTED_RELEASES.map((release) => [release, surfaceOf(release)]));
const now = {
  ...(await describePackage(TESTED_ROOT)),
  ...(await describeAnswers(TESTED_ROOT, questionsOf([...kept.values()]))),
};

// Inside the checkout, the declarations find the types of Node and of the dependencies.
fs.mkdirSync(join(ROOT, 'node_modules/.cache'), { recursive: true });
const folder = fs.mkdtempDisposableSync(join(ROOT, 'node_modules/.cache/quorlite-types-'));
after(folder.remove);
const declared = new Map([...kept].map(([one, surface]) => [one, declarationsOf(one, surface)]));
const compiler = new TypeCompiler(folder.path, [...declared.values()]);
after(() => compiler.close());

for (const [release, surface] of kept) {
  test(`all that release ${release.version} offered is still offered`, () => {
    const lost = Object.entries(surface)
      .filter(([subject]) => !CORRECTED[release.version]?.includes(subject))
      .flatMap(([subject, facts]) =>
        facts.filter((fact) => !now[subject]?.includes(fact)).map((fact) => `${subject}: ${fact}`),
      )
      .filter((fact) => !CORRECTED_FACTS.includes(fact));
    assert.deepEqual(lost, []);
  });
}

for (const [release, declarations] of declared) {
  test(`the types are compatible with those of release ${release.version}`, () => {
    assert.deepEqual(compiler.breaksOf(declarations), []);
  });
}

function surfaceOf(release: Release): Surface {
  return JSON.parse(fs.readFileSync(keptPath(release, 'surface.json'), 'utf8')) as Surface;
}

/** Returns each question that one of these releases has answered. */
function questionsOf(surfaces: readonly Surface[]): Questions {
  const asked = new Set(surfaces.flatMap((surface) => Object.keys(subjects(surface, 'http '))));
  const flags: Surface = {};
  for (const surface of surfaces) {
    for (const [command, more] of Object.entries(subjects(surface, 'flags of ')))
      flags[command] = [...new Set([...(flags[command] ?? []), ...more])];
  }
  return { requests: allRequests().filter((request) => asked.has(request)), flags };
}

/** Unpacks the type declarations of a release, and pairs them with today's. */
function declarationsOf(release: Release, surface: Surface): Declarations {
  const directory = join(folder.path, release.version);
  unpack(keptPath(release, 'types.br'), directory);
  const today = new Map(exportPaths(TESTED_ROOT));
  const entries = exportPaths(directory).map(([name, file]) => {
    // `npm test` builds no declarations, so the sources stand in for them.
    const source = today.get(name)?.replace(/dist\/(.*)\.d\.ts/, 'src/$1.ts');
    assert.ok(source !== undefined, `${name} is not exported`);
    return {
      name,
      before: join(directory, file),
      now: join(TESTED_ROOT, source),
      values: surface[`exports of ${name}`] ?? [],
    };
  });
  return { entries, programs: fs.globSync(keptPath(release, 'programs/*.ts')) };
}

/** Returns the subjects that start with `prefix`, without it. */
function subjects(surface: Surface, prefix: string): Surface {
  const found = Object.entries(surface).filter(([subject]) => subject.startsWith(prefix));
  return Object.fromEntries(found.map(([subject, facts]) => [subject.slice(prefix.length), facts]));
}
