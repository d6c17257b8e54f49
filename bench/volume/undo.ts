// npm run build && QUORLITE_TEST_BUILT=1 unshare -m node bench/volume/undo.ts files|rows MB MB...
// Deletes one file of a volume on one node, and restores the volume, at each size. It needs root.

import fs from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { must } from '../../src/base/pure/assert.ts';
import { Machines } from '../../test/cluster/run/machines.ts';
import { IDLE, nextStart, sh, VOLUME } from '../../test/volume/volume-test.ts';
import { untilAtRest, type Usage, usageOf } from '../real-data/usage.ts';
import { median } from '../statistics.ts';

const ROUNDS = 3;
const STEP_MB = 20;

/** Each adds `STEP_MB` to the volume. */
const FILLERS: Readonly<Record<string, string>> = {
  files: `head -c ${STEP_MB}000000 /dev/urandom > $(mktemp -p .)`,
  rows: `sqlite3 app.db 'CREATE TABLE IF NOT EXISTS t (v);
    INSERT INTO t SELECT randomblob(4000) FROM generate_series(1, ${STEP_MB * 250})'`,
};

const [kind = '', ...sizes] = process.argv.slice(2);
const filler = FILLERS[kind];
if (filler === undefined) throw new Error('Usage: node bench/volume/undo.ts files|rows MB MB...');

await using machines = await Machines.make(1);
const pids = [must(machines.start(0, VOLUME, IDLE).pid, () => 'The node has not started')];
await nextStart(machines);
const data = machines.path(0, 'data');
await sh(data, 'head -c 1000000 /dev/urandom > photo');
let filledMb = 0;
for (const size of sizes) {
  for (; filledMb < Number(size); filledMb += STEP_MB) await sh(data, filler);
  const rounds: Usage[] = [];
  while (rounds.length < ROUNDS) rounds.push(await deleteAndRestore());
  const of = (key: keyof Usage): number => Number(median(rounds.map((usage) => usage[key])));
  console.log(
    `${filledMb} MB: ${of('seconds').toFixed(2)} s, ${of('cpuSeconds').toFixed(2)} s of CPU, ` +
      `${(of('writtenBytes') / 1e6).toFixed(1)} MB written`,
  );
}

async function deleteAndRestore(): Promise<Usage> {
  await untilAtRest(pids);
  const body = JSON.stringify({ volumes: ['data'], at: new Date() });
  await delay(10);
  await sh(data, 'rm photo');
  const restore = async (): Promise<void> => {
    const answer = await fetch(`${machines.url(0)}/volumes/restore`, { method: 'POST', body });
    if (!answer.ok) throw new Error(await answer.text());
    await nextStart(machines);
    fs.readFileSync(`${data}/photo`);
  };
  return await usageOf(() => pids, restore);
}
