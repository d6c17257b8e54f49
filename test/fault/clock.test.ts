import assert from 'node:assert/strict';
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';

import { until } from '../cluster/nodes.ts';
import { FaultCluster, stableSpecs } from './cluster.ts';
import { Load } from './load.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';

/** The file name of the multithreaded variant of libfaketime. */
const FAKETIME_NAME = 'libfaketimeMT.so.1';
const HOUR_S = 3600;
const STEP_S = 5 * HOUR_S;

function findFaketime(): string | null {
  const folders = ['/usr/lib', '/usr/lib64', '/usr/local/lib'];
  const below = existsSync('/usr/lib') ? readdirSync('/usr/lib') : [];
  const candidates = [...folders, ...below.map((name) => path.join('/usr/lib', name))];
  const paths = candidates.map((folder) => path.join(folder, 'faketime', FAKETIME_NAME));
  return paths.find((file) => existsSync(file)) ?? null;
}

/** Sets the wall clocks of running nodes. Their monotonic clocks are not affected. */
class WallClocks {
  readonly #directory: string;
  readonly #library: string;

  constructor(directory: string, library: string) {
    this.#directory = directory;
    this.#library = library;
  }

  /** Returns the command prefix that starts a node with a fake wall clock. */
  prefix(at: number): readonly string[] {
    this.set(at, 0);
    return [
      'env',
      `LD_PRELOAD=${this.#library}`,
      `FAKETIME_TIMESTAMP_FILE=${this.#file(at)}`,
      'FAKETIME_NO_CACHE=1',
      'FAKETIME_DONT_FAKE_MONOTONIC=1',
      // Do not fake file timestamps, which quorlite does not read.
      'NO_FAKE_STAT=1',
    ];
  }

  /** Sets a node's wall clock to the real time plus `offsetS` seconds. */
  set(at: number, offsetS: number): void {
    // Replace the file atomically, because the node reads it whenever it looks at the clock.
    const next = `${this.#file(at)}.next`;
    writeFileSync(next, `${offsetS < 0 ? '' : '+'}${offsetS}`);
    renameSync(next, this.#file(at));
  }

  #file(at: number): string {
    return path.join(this.#directory, `calendar-${at}`);
  }
}

/** Stores SQL's `now` in a row, and returns how many seconds it is ahead of the real time. */
async function stampOffset(url: string): Promise<number> {
  const answer = await write(url, [`INSERT INTO stamps(at) VALUES (unixepoch('now'))`]);
  assert.ok(isAcknowledged(answer), answer.text);
  const last = await read(url, 'linearizable', 'SELECT at FROM stamps ORDER BY id DESC LIMIT 1');
  return (numberIn(last) ?? NaN) - Date.now() / 1000;
}

function assertNear(offsetS: number, expectedS: number, when: string): void {
  assert.ok(Math.abs(offsetS - expectedS) < 60, `${when}: 'now' is ${offsetS} s off the real time`);
}

const library = findFaketime();
const skip = library === null && `${FAKETIME_NAME} is not installed (Debian: libfaketime)`;

test('D9: wall clock jumps of hours do not affect elections or writes', { skip }, async () => {
  let wallClocks: WallClocks | null = null;
  await using cluster = await FaultCluster.start(async (directory) => {
    wallClocks = new WallClocks(directory, library ?? '');
    const specs = await stableSpecs(directory);
    return specs.map((spec, at) => ({ ...spec, prefix: wallClocks?.prefix(at) ?? [] }));
  });
  assert.ok(wallClocks !== null);
  const clocks: WallClocks = wallClocks;
  const lead = await cluster.leader();
  const url = cluster.url(lead.at);
  await using load = await Load.start(cluster.urls);
  const table = await write(url, ['CREATE TABLE stamps (id INTEGER PRIMARY KEY, at INTEGER)']);
  assert.ok(isAcknowledged(table), table.text);
  assertNear(await stampOffset(url), 0, 'before the clock was changed');

  clocks.set(lead.at, STEP_S);
  // Confirm that the node's clock really jumped; otherwise the checks below prove nothing.
  await until('the clock of the leader to be ahead', async () => {
    const { node } = (await (await fetch(`${url}/status`)).json()) as {
      readonly node: { readonly current_time: string };
    };
    return Date.parse(node.current_time) > Date.now() + HOUR_S * 1000 ? true : null;
  });
  // The other two nodes outvote it.
  assertNear(await stampOffset(url), 0, 'with the clock set ahead');
  await load.acknowledges(100);

  clocks.set(lead.at, -STEP_S);
  await load.acknowledges(100);
  assertNear(await stampOffset(url), 0, 'with the clock set back');
  clocks.set(lead.at, 0);
  assert.deepEqual(await cluster.leader(), lead, 'a clock jump caused an election');

  await until('the clock of the leader to agree', async () => {
    const text = await (await fetch(`${url}/metrics`)).text();
    return /^quorlite_clock_offset_seconds -?[01]\b/m.test(text) || null;
  });
  const [follower = -1] = cluster.others(lead.at);
  clocks.set(follower, STEP_S);
  await load.acknowledges(50);
  clocks.set(follower, -STEP_S);
  await load.acknowledges(50);
  assert.deepEqual(await cluster.leader(), lead, "a follower's clock jump caused an election");
  const order = await read(
    url,
    'linearizable',
    'SELECT count(*) FROM stamps a JOIN stamps b ON b.id = a.id + 1 WHERE b.at < a.at - 5',
  );
  assert.equal(numberIn(order), 0, 'the current time in SQL went backward');
  await load.verify(cluster.urls);
});
