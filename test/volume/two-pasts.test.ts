// Tier: long
// Guards data: a recovery must choose one of two pasts.

/** Tests `recover` on a volume that was set back, and was then written without its archive. */

import assert from 'node:assert/strict';

import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { quorlite } from './commands.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const DATA = 'm0/quorlite-data';

test('recover takes one whole past of a volume, and keeps the other as a volume', async () => {
  await using machines = await Machines.make(1);
  const { root } = machines;
  const archive = `file://${await sh(root, 'mkdir archive; realpath archive')}`;
  const withArchive = ['--archive', archive];
  const start = async (flags: readonly string[]): Promise<string> => {
    machines.start(0, [...VOLUME, ...flags], IDLE);
    return machines.path(await nextStart(machines), 'data');
  };
  const untilArchived = async (content: string): Promise<void> => {
    let found = '';
    const look = async (): Promise<true | null> =>
      (found = await exported(machines, 'data', '--from', archive)) === content || null;
    await poll('the archive', look).catch(() => assert.equal(found, content));
  };

  const folder = await start(withArchive);
  await untilArchived(await write(folder, 'shared'));
  await machines.kill(0);
  await sh(root, `cp -a ${DATA} image`);
  const ofArchive = await write(await start(withArchive), 'archived');
  await untilArchived(ofArchive);
  await machines.kill(0);
  await sh(root, `rm -r ${DATA}; mv image ${DATA}`);
  const ofNode = await write(await start([]), 'local');
  await machines.kill(0);
  await sh(root, `mkdir saved; cp -a ${DATA} archive saved`);

  const recover = ['recover', '--data', DATA, '--yes'];
  assert.match(await quorlite(machines, ...recover), /^[12]: .*diverged in data\./s);
  for (const [side, outcome, taken, other] of [
    ['archive', 'from archive', ofArchive, ofNode],
    ['node', 'continues', ofNode, ofArchive],
  ] as const) {
    await sh(root, `rm -r ${DATA} archive; cp -a saved/archive .; cp -a saved/quorlite-data m0`);
    const line = new RegExp(`^0: .*\nvolume data +${outcome} .*kept as data-other-past\n`, 's');
    assert.match(await quorlite(machines, ...recover, '--prefer', side), line);
    assert.equal(await contentOf(await start(withArchive)), taken);
    assert.equal(await exported(machines, 'data-other-past'), other);
    await untilArchived(await write(folder, 'recovered'));
    await machines.kill(0);
  }
});

/** Durably adds a blob and a row, and returns the folder's content. */
async function write(folder: string, word: string): Promise<string> {
  await sh(
    folder,
    `yes ${word} | head -c 300000 > ${word}; sync ${word} .
    sqlite3 app.db "CREATE TABLE IF NOT EXISTS t (x); INSERT INTO t VALUES ('${word}')"`,
  );
  return await contentOf(folder);
}

function contentOf(folder: string): Promise<string> {
  return sh(folder, `ls | grep -v app.db | xargs -r sha256sum; sqlite3 app.db 'SELECT x FROM t'`);
}

/** Returns the content of an export, or its error. */
async function exported(machines: Machines, name: string, ...flags: string[]): Promise<string> {
  await sh(machines.root, 'rm -rf out');
  const outcome = await quorlite(machines, 'volume', 'export', name, 'out', ...flags);
  if (!outcome.startsWith('0: ')) return outcome;
  return await contentOf(`${machines.root}/out`).catch(String);
}
