// Measures copies, long statements and small requests on a database of ordinary size, beside plain
// SQLite. It runs the built package, so `npm run build` comes first. Linux only.
//
//   node bench/real-data.ts [--megabytes 300] [--rounds 6] [--rows add-node,scan,...]
//     [--rqlited FILE] [--against COMMIT] [--memory SIZE] [--profile DIR] [--count]
//
// --count adds the bytes that are hashed, compressed and copied. It and --profile distort times.

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { checkout } from '../scripts/release/checkout.ts';
import { ROOT } from '../scripts/root.ts';
import { describeMachine, formatMachine } from './machine.ts';
import type { ServerKind } from './real-data/growing-cluster.ts';
import { runPlainRound } from './real-data/plain-round.ts';
import { runRound, SHOP_ROWS, type ShopRound, type ShopSample } from './real-data/round.ts';
import { createShop, type Shop } from './real-data/shop.ts';
import { median, RATIO_ROUNDS, ratioText } from './statistics.ts';
import { nameOfRqlite } from './systems/rqlite.ts';
import { inTurn } from './volume/rounds.ts';

/** One of the compared systems, with its results so far. */
interface ShopSystem {
  readonly name: string;
  readonly run: (shop: Shop, rows: readonly string[]) => Promise<ShopRound>;
  readonly rounds: ShopRound[];
}

const { values: options } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '300' },
    rounds: { type: 'string', default: String(RATIO_ROUNDS) },
    rows: { type: 'string', default: SHOP_ROWS.join(',') },
    rqlited: { type: 'string' },
    against: { type: 'string' },
    memory: { type: 'string' },
    profile: { type: 'string' },
    count: { type: 'boolean', default: false },
  },
});
const rows = options.rows.split(',');
for (const row of rows)
  assert(SHOP_ROWS.includes(row), `There is no row ${row}. The rows: ${SHOP_ROWS.join(', ')}`);

const ours = systemOf(quorlite('quorlite', ROOT));
const systems: ShopSystem[] = [ours, { name: 'plain SQLite', run: runPlainRound, rounds: [] }];
if (options.against !== undefined)
  systems.push(systemOf(quorlite(options.against, await checkout(options.against))));
if (options.rqlited !== undefined) systems.push(systemOf(rqlite(options.rqlited)));

using directory = mkdtempDisposableSync(path.join(tmpdir(), 'quorlite-bench-'));
process.env['BENCH_COUNTS'] = directory.path;
console.log(formatMachine(describeMachine(directory.path)));
const shop = createShop(path.join(directory.path, 'shop.db'), Number(options.megabytes));
const shopBytes = statSync(shop.file).size;
for (let round = 0; round < Number(options.rounds); round++) {
  for (const { name, run, rounds } of inTurn(systems, round)) {
    rounds.push(await run(shop, rows));
    assert.deepEqual(rounds.at(-1)?.totals, ours.rounds[0]?.totals, `WRONG data in ${name}`);
  }
}
console.log(`Bytes are given as multiples of the file's ${shopBytes} bytes.`);
for (const { name, rounds } of systems) {
  const measured = SHOP_ROWS.filter((row) => rounds[0]?.samples.has(row));
  console.log(`\n${name}`);
  console.table(Object.fromEntries(measured.map((row) => [row, mediansOf(row, rounds)])));
}

function systemOf(kind: ServerKind): ShopSystem {
  return { name: kind.name, run: (...given) => runRound(kind, ...given), rounds: [] };
}

function mediansOf(row: string, rounds: readonly ShopRound[]): object {
  const valuesOf = (read: (sample: ShopSample, our: ShopSample) => number): number[] =>
    rounds.map(({ samples }, round) => {
      const sample = samples.get(row);
      const our = ours.rounds[round]?.samples.get(row);
      assert(sample !== undefined && our !== undefined);
      return read(sample, our);
    });
  const medianBy = (read: (sample: ShopSample) => number): number =>
    Number(median(valuesOf(read))?.toFixed(2));
  return {
    s: medianBy(({ seconds }) => seconds),
    'CPU s': medianBy(({ cpuSeconds }) => cpuSeconds),
    read: medianBy(({ readBytes }) => readBytes / shopBytes),
    written: medianBy(({ writtenBytes }) => writtenBytes / shopBytes),
    ...(options.count && {
      hashed: medianBy(({ hashed }) => hashed / shopBytes),
      packed: medianBy(({ packed }) => packed / shopBytes),
      copied: medianBy(({ copied }) => copied / shopBytes),
    }),
    disk: medianBy(({ diskBytes }) => diskBytes / shopBytes),
    MiB: medianBy(({ memoryBytes }) => Math.round(memoryBytes / 2 ** 20)),
    ...(rounds !== ours.rounds && {
      'our speed ×': ratioText(valuesOf((sample, our) => sample.seconds / our.seconds)),
      'our work per CPU s ×': ratioText(
        valuesOf((sample, our) => sample.cpuSeconds / our.cpuSeconds),
      ),
    }),
  };
}

function quorlite(name: string, root: string): ServerKind {
  const { memory, profile, count } = options;
  return {
    name,
    binary: process.execPath,
    args: ({ id, data, http, peer, join }) =>
      [
        profile === undefined ? [] : ['--cpu-prof', '--cpu-prof-dir', path.join(profile, name, id)],
        count ? ['--import', import.meta.resolve('./real-data/count-bytes.ts')] : [],
        [path.join(root, 'dist/cli/main.js'), 'serve', '--id', id, '--data', data],
        ['--http', http, '--peer', peer, '--write-timeout', '10m'],
        join === null ? [] : ['--join', join],
        memory === undefined ? [] : ['--memory', memory],
      ].flat(),
  };
}

function rqlite(binary: string): ServerKind {
  return {
    name: nameOfRqlite(binary),
    binary,
    args: ({ id, data, http, peer, join }) =>
      [
        ['-node-id', id, '-http-addr', http, '-raft-addr', peer],
        join === null ? [] : ['-join', join],
        [data],
      ].flat(),
  };
}
