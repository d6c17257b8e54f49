import { hash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { must } from '../../../src/base/pure/assert.ts';
import { run } from '../../../test/fault/isolated.ts';
import { outputOf } from '../testbed/programs.ts';
import type { WorkDone, WorkKind } from './work.ts';

const ROWS = ['tar', 'git', 'rm'] as const;
const FILES_PER_DIRECTORY = 12;
const VOCABULARY = 5000;

/** Like source code: the median is 3 kB, and the mean 5 kB. */
const FILE_BYTES = [450, 900, 1300, 1800, 2300, 3000, 3900, 5000, 6800, 10_000, 24_000];

/** The user's settings could change what Git syncs. */
const GIT = ['GIT_CONFIG_GLOBAL=/dev/null', 'GIT_CONFIG_NOSYSTEM=1', 'git'];

/** The time includes a sync, so that changes count only once they are replicated. */
const TIMED = 'echo $EPOCHREALTIME; env "$@"; sync .; echo $EPOCHREALTIME';

/** Programs that create and delete a tree of small text files. */
export const TREE_WORK: WorkKind<(typeof ROWS)[number]> = {
  rows: ROWS,
  prepare: ({ folder, files }) => {
    const source = join(tmpdir(), 'source');
    if (!fs.existsSync(source)) writeSource(source, files);
    const timed = async (...words: string[]): Promise<WorkDone> => {
      const command = ['bash', '--norc', '-ec', TIMED, '-', ...words];
      const times = await outputOf('-C', folder, 'LC_ALL=C', ...command);
      const [began, ended] = times.split('\n');
      return { count: files, ms: 1000 * (Number(ended) - Number(began)) };
    };
    const unpacked: string[] = [];
    let trees = 0;
    const untar = (): Promise<WorkDone> => {
      const name = `tree-${++trees}`;
      unpacked.push(name);
      return timed('tar', 'xf', `${source}/tree.tar`, `--one-top-level=${name}`);
    };
    const clone = () =>
      timed(...GIT, 'clone', '-q', '--no-local', `${source}/git`, `tree-${++trees}`);
    const check = () =>
      outputOf('diff', '-rq', '-x.git', `${source}/tree`, `${folder}/tree-${trees}`);
    return Promise.resolve({
      tar: { run: untar, check },
      git: { run: clone, check },
      rm: {
        before: async () => unpacked.length > 0 || (await untar()),
        run: () => {
          const name = must(unpacked.pop(), () => 'No tree is left');
          return timed('rm', '-r', name);
        },
      },
    });
  },
};

/** Writes the tree, an archive of it, and a repository with it. */
function writeSource(source: string, files: number): void {
  const tree = join(source, 'tree');
  for (let file = 0; file < files; file++) {
    const directory = join(tree, String(Math.floor(file / FILES_PER_DIRECTORY)));
    fs.mkdirSync(directory, { recursive: true });
    fs.writeFileSync(join(directory, `file-${file}.txt`), textOf(file));
  }
  run('tar', 'cf', `${source}/tree.tar`, '-C', tree, '.');
  run('env', ...GIT, 'init', '--bare', `${source}/git`);
  const author = ['-c', 'user.name=bench', '-c', 'user.email=bench@example.com'];
  const git = [...GIT, ...author, '--git-dir', `${source}/git`, '-C', tree, '--work-tree', tree];
  run('env', ...git, 'add', '.');
  run('env', ...git, 'commit', '-m', 'Add the tree');
  run('env', ...git, 'gc');
}

/** Returns random words, which are the same in every run. */
function textOf(file: number): string {
  const bytes = Number(FILE_BYTES[file % FILE_BYTES.length]);
  let text = '';
  while (text.length < bytes) {
    const word = hash('sha1', `${file} ${text.length}`, 'buffer').readUInt32LE() % VOCABULARY;
    const letters = hash('sha1', String(word), 'base64url').toLowerCase();
    text += `${letters.slice(0, 3 + (word % 7))} `;
  }
  return text;
}
