import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { problemsOf, withProblems } from '../../base/pure/problems/list.ts';
import { problemText } from '../../base/pure/problems/problem.ts';
import { Scope } from '../../base/system/scope.ts';
import type { WaitRule } from '../core/wait-rule.ts';
import type { WaitReason } from '../core/waits.ts';
import { VolumeActivity } from './activity.ts';
import { VolumeQueue } from './queue.ts';

const MINUTE_MS = 60_000;

/** A mount whose calls wait on a manual clock. */
function mountWith(rule: WaitRule) {
  const clock = new ManualClock();
  const scope = new Scope({ clock, logger: withProblems(silentLogger, clock) });
  const queue = new VolumeQueue({
    scope,
    send: () => Promise.resolve(),
    read: () => Promise.resolve(null),
    allowsJoint: () => false,
  });
  const activity = new VolumeActivity({ volume: 'v', scope, term: 1, queue, waits: { rule } });
  const pass = (ms: number) => Promise.resolve().then(() => clock.pass(ms));
  return {
    scope,
    activity,
    pass,
    call(reason: WaitReason, path: string, work: Promise<void> = pass(80)): Promise<void> {
      activity.onPath(path);
      return activity.timeCall('other', () => work, reason);
    },
    answer(path: string): Promise<void> {
      activity.onPath(path);
      return activity.timeAnswer(1, pass(80));
    },
    /** Repeats a step with pauses of 20 ms, and returns the problems afterwards. */
    async repeat(ms: number, step: (count: number) => Promise<unknown>): Promise<string> {
      const endAt = clock.now() + ms;
      for (let count = 0; clock.now() < endAt; count++) {
        await step(count);
        clock.pass(20);
      }
      const problems = problemsOf(scope.logger).current();
      return problems.map((problem) => `${problemText(problem)}. ${problem.advice}`).join('\n');
    },
  };
}

type Step = (mount: ReturnType<typeof mountWith>, count: number) => Promise<unknown>;

const NOTHING = /^$/;

const CASES: readonly (readonly [string, WaitRule, Step, RegExp])[] = [
  [
    'names the busiest database',
    'strict',
    (mount, count) => mount.call('wal commit', count % 9 ? 'data/a.db-wal' : 'data/b.db-wal'),
    /80 % of the time, commits .*\(data\/a\.db in the volume v\)\. .* or use --durability fsync/,
  ],
  [
    'names the folder of many files',
    'strict',
    (mount, count) => mount.call('change', `var/cache/${count}`),
    /\(var\/cache\/ in .*--exclude.*--durability fsync/,
  ],
  [
    'says that fsync alone spares no synced commit',
    'fsync',
    (mount) => mount.call('journal commit', 'a.db-journal'),
    /\(a\.db in .*journal_mode = WAL and synchronous = NORMAL/,
  ],
  ['names an access log', 'fsync', (mount) => mount.answer('access.log'), /access\.log.*--exclude/],
  [
    'blames the flush that takes most of a commit',
    'strict',
    (mount) => {
      const flush = mount.pass(80).then(() => mount.activity.onFlushed('call', 'segments', 60));
      return mount.call('wal commit', 'a.db-wal', flush);
    },
    /flushed \(segments in .*--durability fsync/,
  ],
  [
    'advises --proxy-no-hold against the flushes for answers',
    'fsync',
    (mount) => mount.pass(80).then(() => mount.activity.onFlushed('answer', 'base', 80)),
    /flushed \(base in .*--proxy-no-hold/,
  ],
  ["accepts a server's syncs", 'strict', (mount) => mount.call('sync', 'pg_wal/1'), NOTHING],
  ['accepts answers that wait for data', 'fsync', (mount) => mount.answer('000003.log'), NOTHING],
  ['advises no fsync to a volume with it', 'fsync', (mount) => mount.call('change', 'a'), NOTHING],
  ['ignores outages', 'strict', (mount) => mount.call('change', 'a', mount.pass(9000)), NOTHING],
  [
    'counts simultaneous waits once',
    'strict',
    (mount) => {
      const round = mount.pass(15);
      return Promise.all(['a', 'b', 'c'].map((path) => mount.call('change', path, round)));
    },
    NOTHING,
  ],
];

for (const [name, rule, step, expected] of CASES)
  test(`VolumeActivity ${name}`, async () => {
    const mount = mountWith(rule);
    assert.match(await mount.repeat(2 * MINUTE_MS, (count) => step(mount, count)), expected);
  });

test('a volume is slow after two minutes, until a quiet minute or an unmount', async () => {
  const mount = mountWith('strict');
  const busy = (minutes: number) =>
    mount.repeat(minutes * MINUTE_MS, () => mount.call('change', 'a'));
  const quiet = (minutes: number) => mount.repeat(minutes * MINUTE_MS, () => mount.pass(980));
  assert.match(await busy(1.5), NOTHING);
  assert.match(await quiet(0.5), NOTHING);
  assert.match(await busy(1.5), NOTHING);
  assert.match(await busy(0.5), /is slow/);
  assert.match(await quiet(0.5), /is slow/);
  assert.match(await quiet(0.5), NOTHING);
  assert.match(await busy(2), /is slow/);
  mount.scope.stop(new Error('unmounted'));
  assert.match(await quiet(0), NOTHING);
});
