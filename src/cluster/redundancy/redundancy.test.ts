import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { Scope } from '../../base/system/scope.ts';
import { SYSTEM_CLOCK, SystemRandom } from '../../base/system/system.ts';
import type { HostedGroup } from '../../replication/host/groups/hosted-group.ts';
import type { CallHandler, Calls } from '../../replication/peer/calls.ts';
import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import type { Member } from '../../replication/raft/config.ts';
import { catalogOf } from '../catalog/contents.ts';
import type { Parts } from '../control/parts.ts';
import { Redundancy } from './redundancy.ts';

const COUNT = 10_000;
const IDS = ['a', 'b', 'c'];
const MEMBERS = IDS.map((id) => ({ id, incarnation: id, role: 'voter' }) as Member);
const CONFIG = { ...EMPTY_CONFIG, voters: IDS, members: MEMBERS };
const ROWS = Array.from({ length: COUNT }, (_, at) => ({ id: at + 1, name: `t${at + 1}` }));

function sleepingAt(index: number): HostedGroup {
  const mark = { index, term: 2, config: CONFIG };
  return { open: null, log: { mark, entries: [], commit: index, recovering: null } } as never;
}

/** Nodes that have only sleeping groups, and no way to wake one. */
class SleepingCluster {
  readonly handlers = new Map<string, CallHandler>();
  readonly #catalog = catalogOf({ databases: ROWS });
  readonly #scope: Scope;
  sentBytes = 0;

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  start(id: string, isCurrent = true): { redundancy: Redundancy; all: Map<number, HostedGroup> } {
    const all = new Map(ROWS.map((row) => [row.id, sleepingAt(9)]));
    const groups = { all, count: COUNT };
    const handle: Calls['handle'] = (_group, _topic, handler) =>
      void this.handlers.set(id, handler);
    const call: Calls['call'] = (to, { body }, done) => {
      queueMicrotask(() => {
        must(this.handlers.get(to), () => `No node ${to}`)(id, body, (message, answer) => {
          this.sentBytes += answer.length;
          done(
            message === null ? { ok: true, body: answer } : { ok: false, code: 'refused', message },
          );
        });
      });
      return () => {};
    };
    const journal = { isStarved: false };
    const storage = { groups: [COUNT], restored: () => sleepingAt(9).log, journal };
    const opened = {
      calls: { handle, call },
      storage,
      space: { low: false, unopened: new Set() },
      disks: { problem: null },
    };
    const host = { groups, config: CONFIG, requests: {}, identity: { absent: { look: () => [] } } };
    const node = { id, incarnation: id, members: MEMBERS, electionTimeoutMs: 1000, opened, host };
    const catalog = isCurrent ? this.#catalog : { newestId: COUNT - 1 };
    const agent = { catalog, index: 1, hasMatched: true, isCurrent };
    const parts = { node, agent, scope: this.#scope, random: new SystemRandom() };
    return { redundancy: new Redundancy(parts as unknown as Parts), all };
  }
}

test('report() fetches only the changes of many sleeping databases', async () => {
  using scope = new Scope({ clock: SYSTEM_CLOCK, logger: silentLogger });
  const cluster = new SleepingCluster(scope);
  const { redundancy } = cluster.start('a');
  const { all } = cluster.start('b');
  cluster.start('c');
  const worst = async (): Promise<string> => {
    const [group] = (await redundancy.report({ limit: 1 })).groups;
    return `${group?.state} ${group?.databaseCount} ${group?.databases.join()}`;
  };
  assert.equal(await worst(), 'healthy 10000 t1');

  cluster.sentBytes = 0;
  all.set(7777, sleepingAt(10));
  assert.equal(await worst(), 'at-risk 1 t7777');
  assert.ok(cluster.sentBytes < 2000, `${cluster.sentBytes} bytes`);

  // A new process counts its revisions anew.
  cluster.start('c').all.set(7777, sleepingAt(10));
  assert.equal(await worst(), 'healthy 9999 t1');

  // After a crash, two nodes have the newest group in their journals, but not in their catalogs.
  for (const id of ['b', 'c']) cluster.start(id, false).all.delete(COUNT);
  assert.equal(await worst(), 'healthy 10000 t1');
});
