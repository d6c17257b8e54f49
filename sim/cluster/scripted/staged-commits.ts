/** Scripts in which a staged commit begins again, and so reads the mount's scratch files again. */

import { assert, must } from '../../../src/base/pure/assert.ts';
import { StagedCommit } from '../../../src/volume/tables/staged-commit.ts';
import type { FileCall } from '../../volume/folder.ts';
import { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import type { Program } from '../blobs/programs.ts';
import type { BlobScene } from '../blobs/scene.ts';
import { intercept } from '../intercept.ts';
import { sqlOn } from './volume-commits.ts';

const FILE = 'large.db';
const DATABASE = 'large';

const FILL = `${TABLE}; ${insertOf({ rows: 15, bytes: 3000 })}`;
const UPDATE = 'UPDATE t SET v = randomblob(3000)';

/** The leader changes just before a commit's last entry. The program syncs nothing, and goes on. */
export async function changeLeaderAtCommit(scene: BlobScene): Promise<void> {
  await scene.run(sqlOn(FILE, FILL));
  const copy = await scene.copy();
  let changes = 0;
  using _late = intercept(StagedCommit.prototype, 'commit', (commit) => {
    return async function (this: StagedCommit): Promise<void> {
      await scene.insist(copy.parts.machine, 'change the leader', async ({ node }) =>
        (await node.databases.find(DATABASE)).transferLeadership(null, 1000),
      );
      changes++;
      await commit.call(this);
    };
  });
  for (const mode of ['DELETE', 'WAL']) {
    const settings = `PRAGMA journal_mode = ${mode}; PRAGMA synchronous = OFF`;
    await scene.run(sqlOn(FILE, `${settings}; ${UPDATE}; PRAGMA wal_checkpoint(TRUNCATE)`));
  }
  await scene.pause(5000);
  assert(changes === 2, () => `${changes} commits were staged`);
  assert(copy.isRunning, () => 'A change of the leader has ended the tenure');
  await scene.reread();
}

/** A sync stages pages, one of which then changes. The open transaction gives way to a header. */
export async function giveWayAfterChange(scene: BlobScene): Promise<void> {
  await scene.run(sqlOn(FILE, FILL));
  const copy = await scene.copy();
  const recording = new Recording(must(copy.idle, () => 'The copy is busy').folder, null);
  sqlOn(FILE, UPDATE)(recording, scene.draw);
  const calls = recording.calls.map(({ call }) => call);
  const at = calls.findLastIndex((call) => call.kind === 'write' && call.position > 0);
  const [write, sync] = calls.slice(at);
  assert(write?.kind === 'write' && sync?.kind === 'sync', () => 'SQLite has not synced its pages');
  const blank = { ...write, data: new Uint8Array(write.data.length) };
  await scene.run(replay([...calls.slice(0, at + 2), blank]));
  await scene.insist(copy.parts.machine, 'change the header', ({ db }) =>
    db.databases.configure(DATABASE, { statementTimeoutMs: 45_000 }),
  );
  await scene.pause(5000);
  assert(copy.isRunning, () => 'A page that has changed after its staging has ended the tenure');
  await scene.run(replay(calls.slice(at)));
  await scene.reread();
}

/** Returns a program that makes these calls. */
export function replay(calls: readonly FileCall[]): Program {
  return (recording) => {
    for (const call of calls) recording.add(call);
  };
}
