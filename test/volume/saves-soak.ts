// Counts how often files that are saved in place are damaged: on a volume by kills of the active
// node and outages of the majority, and on a plain folder by as many kill -9. It needs root:
//
//   unshare -pf --mount-proc --kill-child sh -c 'node test/volume/saves-soak.ts; exit $?'

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { until } from '../cluster/nodes.ts';
import { Machines } from '../cluster/run/machines.ts';

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '100' },
    outages: { type: 'string', default: '20' },
    files: { type: 'string', default: 'saved,redirected,memory.db,unsynced.db' },
  },
});
const KILLS = Number(values.kills);
const OUTAGES = Number(values.outages);
const FILES = values.files.split(',');
const WRITER = `${import.meta.dirname}/saves.py`;
const REPORT = /^damaged (.*)\n/m;
const START_MS = 300_000;

const damage = { kill: [], outage: [], plain: [] } as Record<'kill' | 'outage' | 'plain', string[]>;
await using machines = await Machines.make(3);
await runOnVolume();
await runOnPlainFolder();
const rows = FILES.map((file) => {
  const countIn = (found: string[]): number => found.filter((one) => one === file).length;
  const { kill, outage, plain } = damage;
  return { file, kills: countIn(kill), outages: countIn(outage), plain: countIn(plain) };
});
print(`Damage in ${KILLS} kills, ${OUTAGES} outages and ${KILLS + OUTAGES} plain kills:`);
for (const row of rows) print(JSON.stringify(row));
if (rows.some(({ kills, outages, plain }) => kills + outages > plain)) process.exitCode = 1;

async function runOnVolume(): Promise<void> {
  for (const at of [0, 1, 2]) startNode(at);
  let { at: active } = await nextReport();
  for (let round = 0; round < KILLS + OUTAGES; round++) {
    const fault = (round * OUTAGES) % (KILLS + OUTAGES) < OUTAGES ? 'outage' : 'kill';
    const victims = [0, 1, 2].filter((at) => (at === active) === (fault === 'kill'));
    await sleep(300 + 500 * Math.random());
    for (const program of machines.programs) if (program) program.stderr = '';
    await Promise.all(victims.map((at) => machines.kill(at)));
    const survivor = machines.programs[active];
    if (survivor)
      await until('the cut-off', () => /lost the majority/.exec(survivor.stderr), START_MS);
    for (const at of victims) startNode(at);
    const { at, damaged } = await nextReport();
    active = at;
    damage[fault].push(...damaged);
    print(`${round + 1}: ${fault}, damaged: ${damaged.join() || 'nothing'}`);
  }
  await Promise.all([0, 1, 2].map((at) => machines.kill(at)));
}

async function runOnPlainFolder(): Promise<void> {
  const folder = `${machines.root}/plain`;
  mkdirSync(folder);
  for (let round = 0; round <= KILLS + OUTAGES; round++) {
    const writer = spawn('python3', [WRITER, folder, ...FILES], { detached: true });
    let output = '';
    writer.stdout.on('data', (chunk) => (output += chunk));
    const [, list] = await until('the report', () => REPORT.exec(output), START_MS);
    damage.plain.push(...(JSON.parse(String(list)) as string[]));
    await sleep(300 + 500 * Math.random());
    process.kill(-Number(writer.pid), 'SIGKILL');
    await once(writer, 'close');
  }
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function startNode(at: number): void {
  machines.start(
    at,
    ['--volume', 'data', '--cut-off', '2s'],
    ['python3', WRITER, 'data', ...FILES],
  );
}

/** Waits until a writer has started, and its node is the active one. Returns all new reports. */
function nextReport(): Promise<{ at: number; damaged: string[] }> {
  const damaged: string[] = [];
  const started = new Set<number>();
  const look = async () => {
    for (const [at, program] of machines.programs.entries()) {
      const found = program && REPORT.exec(program.stdout);
      if (!found) continue;
      program.stdout = program.stdout.replace(REPORT, '');
      damaged.push(...(JSON.parse(String(found[1])) as string[]));
      started.add(at);
    }
    for (const at of started) {
      const response = await fetch(`${machines.url(at)}/active`).catch(() => null);
      if (response?.status === 200) return { at, damaged };
    }
    return null;
  };
  return until('the next start', look, START_MS);
}
