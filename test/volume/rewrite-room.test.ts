// Tier: long
// Guards data: a reader needs the old pages of a database that is rewritten on small disks.
// With RELEASE=0.8, the nodes run that release.

import assert from 'node:assert/strict';

import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { assertUninterrupted, NODES, startOnSmallDisks } from './small-pair.ts';
import { sh, step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const MIB = 1_048_576;

/** Each page gets four rows, which no compression shortens. */
function randomRowsOf(table: string, bytes: number): string {
  const rows = `generate_series(1, ${bytes / 1024})`;
  return `INSERT INTO ${table} (a, b) SELECT randomblob(50), randomblob(950) FROM ${rows}`;
}

test('a rewrite of 150 MiB in a WAL needs no room for the old pages', async () => {
  await using machines = await Machines.make(NODES.length);
  const { active, run, sql, quorlite } = await startOnSmallDisks(machines);
  /** A node would write this checkpoint only after a minute. */
  const checkpoint = async (mebibytes: number): Promise<void> => {
    for (const at of NODES)
      await poll('a checkpoint', async () => {
        const answer = await fetch(`${machines.url(at)}/snapshot?db=app`, { method: 'POST' });
        assert.ok(answer.ok, await answer.text());
        const used = await sh(machines.path(at), 'du -sm disk/node/databases | cut -f 1');
        return Number(used) <= mebibytes + 10 || null;
      });
  };
  /** Changes all pages of `t`. An earlier reader then reads them, past the kernel's cache. */
  const rewriteUnderReader = async (statement: string): Promise<void> => {
    const digest = "SELECT hex(sha3_query('SELECT rowid, substr(b, -8) FROM t'));";
    const lines = [
      `BEGIN; ${digest}`,
      '.connection 1',
      '.open app.db',
      `PRAGMA wal_autocheckpoint = 0; ${statement};`,
      '.connection 0',
      '.shell dd if=app.db iflag=nocache count=0 status=none',
      `${digest} COMMIT; ${digest}`,
    ];
    const script = `sqlite3 -bail app.db <<'END'\n${lines.join('\n')}\nEND`;
    const output = await run(script).catch(async (cause: unknown) => {
      const files = await sh(machines.root, 'du -m -d 2 -t 4M m?/disk/node');
      throw new Error(`${await quorlite(active, 'status')}\n${files}`, { cause });
    });
    const [first = '', ...later] = output.split('\n');
    assert.deepEqual(later, ['0', first, first]);
  };
  const databaseMebibytes = async () => Math.round(Number(await run('stat -c %s app.db')) / MIB);

  await step('VACUUM of 300 MiB, half of them free, fits on disks of 900 MiB', async () => {
    await sql('PRAGMA journal_mode = WAL');
    for (const table of ['old', 't']) {
      await sql(`CREATE TABLE ${table} (id INTEGER PRIMARY KEY, a, b)`);
      for (let part = 0; part < 5; part++) await sql(randomRowsOf(table, 30 * MIB));
    }
    await sql('PRAGMA secure_delete = OFF; DROP TABLE old');
    assert.equal(await databaseMebibytes(), 301);
    await checkpoint(301);
    await rewriteUnderReader('VACUUM');
    assert.equal(await databaseMebibytes(), 150);
  });

  await step('DROP COLUMN in 150 MiB fits into 595 MiB', async () => {
    await checkpoint(150);
    for (const at of NODES) await sh(machines.path(at), 'mount -o remount,size=750m disk');
    await rewriteUnderReader('ALTER TABLE t DROP COLUMN a');
    assert.equal(await sql('PRAGMA quick_check'), 'ok');
  });
  assertUninterrupted(machines);
});
