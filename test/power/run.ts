// Cuts the power in each story on each file system, and prints a table. It needs root, and exits
// with 1 if a story loses data, or if the control loses none.

import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';

import { ROOT } from '../../scripts/root.ts';
import { findWay, run } from '../fault/isolated.ts';
import type { FileSystemName } from './machine.ts';
import type { PowerStory } from './stories.ts';

// The modules below read these variables when they are loaded.
process.env['NODE_COMPILE_CACHE'] ??= `${ROOT}/node_modules/.cache/quorlite-test`;
process.env['QUORLITE_TEST_BUILT'] ??= '1';
const { FILE_SYSTEMS, POWER_NEEDS } = await import('./machine.ts');
const { CONTROL, STORIES } = await import('./stories.ts');
const { tryCuts } = await import('./trial.ts');

/** The control has so many cuts on each file system, beside those of `--cuts`. */
const CONTROL_CUTS = 2;

const ALL_STORIES = { ...STORIES, control: CONTROL };

const { values } = parseArgs({
  options: {
    cuts: { type: 'string', default: '100' },
    stories: { type: 'string', default: Object.keys(ALL_STORIES).join() },
    'file-systems': { type: 'string', default: Object.keys(FILE_SYSTEMS).join() },
    'no-build': { type: 'boolean', default: false },
    isolated: { type: 'boolean', default: false },
  },
});
const stories = chosen<PowerStory>(values.stories, ALL_STORIES);
const fileSystems = chosen(values['file-systems'], FILE_SYSTEMS);
const rows = fileSystems.flatMap(([fileSystem]) =>
  stories.map(([name, story]) => ({ name, story, fileSystem: fileSystem as FileSystemName })),
);
const cutsMin = rows.filter(({ story }) => story !== CONTROL).length;
if (!/^\d+$/.test(values.cuts) || Number(values.cuts) < cutsMin)
  refuse(`--cuts must be a number of at least ${cutsMin}, one for each story on each file system`);

process.exitCode = values.isolated ? await tryAll() : await isolate();

async function isolate(): Promise<number> {
  const programs = fileSystems.map(([name]) => `mkfs.${name} -V > /dev/null`).join('; ');
  const found = findWay({ own: 'processes', needs: `${programs}; ${POWER_NEEDS}` });
  if ('reason' in found) refuse(`${found.reason}. Run .ci/install and this command as root`);
  if (!values['no-build']) await (await import('../../scripts/bundle.ts')).bundle();
  const words = [...found.way, ...process.argv, '--isolated'];
  return spawnSync('unshare', words, { stdio: 'inherit' }).status ?? 1;
}

async function tryAll(): Promise<number> {
  // The first process of a PID namespace gets only the signals that it handles.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  run('ip', 'link', 'set', 'lo', 'up');
  printRow('story', 'file system', 'cuts', 'at deletions', 'lost', 'failed', 'result');
  let spareCuts = Number(values.cuts) - cutsMin;
  let weightLeft = rows.reduce((sum, { story }) => sum + story.weight, 0);
  let wrongRows = 0;
  for (const row of rows) {
    const { weight } = row.story;
    const share = weight === 0 ? 0 : Math.round((spareCuts * weight) / weightLeft);
    spareCuts -= share;
    weightLeft -= weight;
    if (!(await tryRow(row, row.story === CONTROL ? CONTROL_CUTS : 1 + share))) wrongRows++;
  }
  console.log(`${rows.length - wrongRows} of ${rows.length} rows are right`);
  return wrongRows === 0 ? 0 : 1;
}

async function tryRow(
  { name, story, fileSystem }: (typeof rows)[number],
  count: number,
): Promise<boolean> {
  const counts = { whole: 0, lost: 0, failed: 0, deletions: 0 };
  for await (const { cut, kind, details } of tryCuts(story, fileSystem, count)) {
    counts[kind]++;
    if (cut.event === 'deletion') counts.deletions++;
    if (kind !== 'whole' && story !== CONTROL) console.error(details);
  }
  const { whole, lost, failed, deletions } = counts;
  const isRight = story === CONTROL ? lost > 0 : whole === count;
  const result = isRight ? 'right' : 'WRONG';
  printRow(name, fileSystem, whole + lost + failed, deletions, lost, failed, result);
  return isRight;
}

function printRow(...cells: readonly (string | number)[]): void {
  const padded = cells.map((cell) => String(cell).padEnd(14));
  console.log(padded.join('').trimEnd());
}

function chosen<T>(list: string, known: Readonly<Record<string, T>>): [string, T][] {
  const entryOf = (name: string): [string, T] =>
    Object.entries(known).find(([key]) => key === name) ??
    refuse(`"${name}" is unknown. Choose from ${Object.keys(known).join()}`);
  return list.split(',').map(entryOf);
}

function refuse(reason: string): never {
  console.error(`Cannot cut the power: ${reason}`);
  process.exit(2);
}
