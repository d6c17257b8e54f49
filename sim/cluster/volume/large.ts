/** Large commits, during which another thread reads and commits, and faults strike. */

import { isOperational, nullIf } from '../../../src/base/system/failures.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import type { VolumeLimits } from '../../../src/volume/core/protocol.ts';
import type { Draw } from '../../common/random.ts';
import { inodeAt } from '../../volume/folder.ts';
import type { Programs } from '../../volume/programs.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import type { MountParts } from './gate.ts';
import { WRITERS_FILES } from './writers.ts';

/** With these, a commit of ten pages has several parts. */
export const LARGE_LIMITS: Partial<VolumeLimits> = {
  queuedPages: 6,
  heldPages: 12,
  copiedPages: 6,
};

const { w1: LARGE, w2: OTHER } = WRITERS_FILES;

const INSERT = insertOf({ rows: 12, bytes: 3000 });
const UPDATE = 'UPDATE t SET v = randomblob(3000) WHERE rowid IN (SELECT rowid FROM t LIMIT 15)';

const CHORES = [
  INSERT,
  INSERT,
  UPDATE,
  `PRAGMA cache_size = 2; BEGIN; ${INSERT}; ${UPDATE}; ROLLBACK`,
  'DELETE FROM t WHERE rowid NOT IN (SELECT rowid FROM t LIMIT 9); VACUUM',
  'PRAGMA wal_checkpoint',
];

/** Runs a few chores on one database. */
export async function runLargeCommit(programs: Programs, parts: MountParts): Promise<string> {
  const { draw } = parts;
  const mode = draw.pick(['WAL', 'WAL', 'DELETE', 'TRUNCATE']);
  const statements = [
    `PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = ${mode}; ${TABLE}`,
    ...draw.shuffle(CHORES).slice(0, 3),
  ];
  await programs.performBeside(
    (recording) => {
      execute(recording, LARGE, statements.join('; '));
      addSyncs(recording, draw);
    },
    () => onPause(programs, parts),
  );
  await sleep(parts.node.clock, draw.below(600));
  return 'large commit';
}

async function onPause(programs: Programs, parts: MountParts): Promise<void> {
  const { world, node, store, draw } = parts;
  if (draw.percent(20)) await programs.perform(readLarge);
  if (draw.percent(15)) {
    await programs.perform((recording) => execute(recording, OTHER, TABLE));
    world.count('volume commit during a large one');
  }
  if (draw.percent(10)) await programs.perform(saveNote);
  if (draw.percent(10)) await sleep(node.clock, draw.exponential(30));
  if (draw.percent(2)) node.clock.after(draw.exponential(5), () => store.close());
  if (draw.percent(8)) void moveLeader(parts).catch(nullIf(isOperational));
  if (draw.percent(2)) void changeHeader(parts).catch(nullIf(isOperational));
}

/** The open transaction must give way, and begin again. */
async function changeHeader({ world, node, draw }: MountParts): Promise<void> {
  await node.databases.configure(
    'w1',
    { statementTimeoutMs: draw.between(30_000, 60_000) },
    10_000,
  );
  world.count('volume new header during a large commit');
}

/** A new leader discards the open transaction. */
async function moveLeader({ world, node, draw }: MountParts): Promise<void> {
  await sleep(node.clock, draw.exponential(5));
  await (await node.databases.find('w1')).transferLeadership(null, 1000);
  world.count('volume new leader during a large commit');
}

/** Another program syncs the files in the middle of transactions, which stages their pages. */
function addSyncs(recording: Recording, draw: Draw): void {
  recording.calls = recording.calls.flatMap((recorded) => {
    const { call } = recorded;
    if (call.kind !== 'write' || !draw.percent(5)) return recorded;
    return [recorded, { ...recorded, call: { kind: 'sync', handle: call.handle } }];
  });
}

function readLarge(recording: Recording): void {
  const handle = recording.open(LARGE);
  const length = inodeAt(recording.folder, handle).content.size;
  recording.add({ kind: 'read', handle, position: 0, length });
  recording.add({ kind: 'close', handle });
}

/** Its transaction stores the position of the large database. */
function saveNote(recording: Recording): void {
  const handle = recording.open('note');
  recording.write(handle, inodeAt(recording.folder, handle).content.size, Uint8Array.of(1));
  recording.add({ kind: 'sync', handle });
  recording.promise();
  recording.add({ kind: 'close', handle });
}

/** Ends with a small commit, on which the program relies. */
function execute(recording: Recording, path: string, sql: string): void {
  recording.withSqlite((open) => {
    const connection = open(path);
    connection.exec(`PRAGMA page_size = 4096; ${sql}; ${insertOf({ rows: 1, bytes: 20 })}`);
    recording.promise();
    connection.close();
  });
}
