// npm run build && node bench/volume/chown.ts [--files 100000] [--rounds 6] [--against COMMIT]
// Measures `chown -R` of files that have that owner, as images run it at each start, beside
// `find -ls`. Each runs on a fresh mount of a volume of three nodes. It needs root.

import fs from 'node:fs';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { Machines } from '../../test/cluster/run/machines.ts';
import { sh } from '../../test/volume/volume-test.ts';
import { RATIO_ROUNDS, ratioText } from '../statistics.ts';
import { VolumeCluster } from './cluster.ts';
import { positiveIn } from './files/options.ts';
import { isolate } from './processes.ts';
import { inTurn } from './rounds.ts';

const FILES_PER_DIRECTORY = 500;
const COMMANDS = { find: 'find . -ls > /dev/null', chown: 'chown -R 0:0 .' };

const { values } = parseArgs({
  options: {
    files: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: String(RATIO_ROUNDS) },
    against: { type: 'string' },
  },
});
const files = positiveIn(values)('files');
const rounds = positiveIn(values)('rounds');
const roots = new Map([['volume', ROOT]]);
if (values.against !== undefined) roots.set(values.against, await checkout(values.against));
isolate();
for (const [name, root] of roots) await measure(name, `${root}/dist/cli/main.js`);

async function measure(name: string, script: string): Promise<void> {
  await using machines = await Machines.make(3);
  machines.scripts.push(script, script, script);
  fill(machines.path(0, 'data'));
  const cluster = await VolumeCluster.start(machines, []);
  const found = Number(await sh(cluster.folder, 'find . -type f | wc -l'));
  if (found !== files) throw new Error(`The volume has ${found} files`);
  const ratios: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const ms = { find: 0, chown: 0 };
    for (const command of inTurn(['find', 'chown'] as const, round)) {
      await cluster.remount();
      const beganAt = performance.now();
      await sh(cluster.folder, COMMANDS[command]);
      ms[command] = Math.round(performance.now() - beganAt);
    }
    console.log(`${name}: find -ls ${ms.find} ms, chown -R ${ms.chown} ms`);
    ratios.push(ms.chown / ms.find);
  }
  console.log(`${name}: chown -R takes ${ratioText(ratios)} times as long`);
}

function fill(folder: string): void {
  for (let at = 0; at < files; at++) {
    const directory = `${folder}/${Math.floor(at / FILES_PER_DIRECTORY)}`;
    if (at % FILES_PER_DIRECTORY === 0) fs.mkdirSync(directory, { recursive: true });
    fs.writeFileSync(`${directory}/upload-${at}`, '');
  }
}
