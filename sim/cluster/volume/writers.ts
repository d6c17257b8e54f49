/** Threads that commit to a database each at the same time, sometimes beside a bulk writer. */

import { must } from '../../../src/base/pure/assert.ts';
import { PACE_BYTES } from '../../../src/volume/core/holds.ts';
import type { VolumeStore } from '../../../src/volume/store/store.ts';
import type { VolumeGroup } from '../../../src/volume/tables/group.ts';
import type { Draw } from '../../common/random.ts';
import type { FileCall } from '../../volume/folder.ts';
import type { Programs } from '../../volume/programs.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';

/** The file of each writer, by the name of its database. */
export const WRITERS_FILES = { w1: 'w1.db', w2: 'w2.db', w3: 'w3.db' } as const;

const UPLOAD = 'upload';

/** Lets each writer commit once. `beforeCommits` is called when all are about to. */
export async function runWriters(
  programs: Programs,
  draw: Draw,
  beforeCommits: () => void,
): Promise<string> {
  const paths = draw.shuffle(Object.values(WRITERS_FILES));
  for (const path of paths) await programs.perform((recording) => execute(recording, path, TABLE));
  const uploads = draw.percent(15) && !programs.folder.names.has(UPLOAD);
  const rest = uploads ? await programs.perform(beginUpload) : [];
  const commits: FileCall[] = [];
  for (const path of paths) {
    const [commit, ...after] = await programs.perform((recording) => beginCommit(recording, path));
    commits.push(must(commit, () => `${path} has no commit`));
    rest.push(...after);
  }
  beforeCommits();
  await programs.commitTogether(commits);
  await programs.perform((recording) => rest.forEach((call) => recording.add(call)));
  return uploads ? 'writers beside an upload' : 'writers';
}

/** Makes each commit wait for `delay` first, as if its database had a slow leader. */
export function delayCommits({ databases }: VolumeStore, delay: () => Promise<void>): void {
  const get = databases.get.bind(databases);
  const delayed = new WeakSet<VolumeGroup>();
  databases.get = (token) => {
    const group = get(token);
    const commit = group.commit.bind(group);
    if (!delayed.has(group)) group.commit = (...given) => delay().then(() => commit(...given));
    delayed.add(group);
    return group;
  };
}

/** Makes a write that is paced, and one after it. Returns the calls that delete their file. */
function beginUpload(recording: Recording): FileCall[] {
  const handle = recording.open(UPLOAD);
  const data = new Uint8Array(5000).fill(1);
  recording.add({ kind: 'sync', handle });
  for (const position of [PACE_BYTES - data.length, PACE_BYTES])
    recording.write(handle, position, data);
  return [
    { kind: 'close', handle },
    { kind: 'remove', path: UPLOAD },
  ];
}

/** Records a transaction up to the removal of its journal. Returns the calls from there on. */
function beginCommit(recording: Recording, path: string): FileCall[] {
  execute(recording, path, insertOf({ rows: 1, bytes: 20 }));
  const { calls } = recording;
  const rest = calls.splice(calls.findLastIndex(({ call }) => call.kind === 'remove'));
  recording.folder = must(calls.at(-1), () => `${path} was not opened`).folder;
  return rest.map(({ call }) => call);
}

function execute(recording: Recording, path: string, sql: string): void {
  recording.withSqlite((open) => {
    const connection = open(path);
    connection.exec(`PRAGMA page_size = 4096; ${sql}`);
    connection.close();
  });
}
