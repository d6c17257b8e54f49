/** The native baseline of a round: `node:sqlite` in this process, and plain copies of the file. */
import fs from 'node:fs';
import path from 'node:path';
import { DatabaseSync, type StatementSync } from 'node:sqlite';

import type { ShopRound, ShopSample } from './round.ts';
import { seeded, type Shop } from './shop.ts';
import { diskBytesOf, usageOf } from './usage.ts';
import { SHOP_WORKLOADS, type SqlRequest, TOTALS } from './workloads.ts';

/** Runs the same statements as `runRound`, with one caller. Each commit is synced. */
export async function runPlainRound(shop: Shop, rows: readonly string[]): Promise<ShopRound> {
  using directory = fs.mkdtempDisposableSync(path.join(path.dirname(shop.file), 'plain-'));
  const file = path.join(directory.path, 'shop.db');
  const samples = new Map<string, ShopSample>();
  const measure = async (row: string, work: () => void): Promise<void> => {
    const usage = await usageOf(
      () => [process.pid],
      () => Promise.resolve().then(work),
    );
    samples.set(row, { ...usage, diskBytes: diskBytesOf(directory.path) });
  };
  await measure('load', () => load(shop.file, file));
  for (const row of ['add-node', 'backup'].filter((name) => rows.includes(name))) {
    await measure(row, () => copyAndSync(file, `${file}.copy`));
    fs.rmSync(`${file}.copy`);
  }
  using db = new DatabaseSync(file, { returnArrays: true });
  db.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
  const run = runnerOf(db);
  for (const [at, workload] of SHOP_WORKLOADS.entries()) {
    if (!rows.includes(workload.name)) continue;
    const draw = seeded(100 + at);
    const repeat = (): void => {
      for (let sent = 0; sent < workload.requests; sent++) run(workload.next(shop, draw));
    };
    if (workload.requests > 1) repeat();
    await measure(workload.name, repeat);
  }
  return { samples, totals: run(TOTALS)[0] };
}

/** Copies the file and checks the copy, as a node does. */
function load(source: string, target: string): void {
  copyAndSync(source, target);
  using db = new DatabaseSync(target);
  db.exec('PRAGMA quick_check');
}

function copyAndSync(source: string, target: string): void {
  fs.copyFileSync(source, target);
  const descriptor = fs.openSync(target, 'r');
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}

/** Returns a function that runs a request as a transaction, and gives each statement's rows. */
function runnerOf(db: DatabaseSync): (request: SqlRequest) => unknown[] {
  const prepared = new Map<string, StatementSync>();
  return ({ statements }) => {
    db.exec('BEGIN');
    const results = statements.map(([sql, ...parameters]) => {
      const statement = prepared.get(sql) ?? db.prepare(sql);
      prepared.set(sql, statement);
      return statement.all(...parameters);
    });
    db.exec('COMMIT');
    return results;
  };
}
