import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { Database } from '../../database/requests/database.ts';
import type { RunningNode } from '../local/node-options.ts';
import { openTarget } from '../targets/open-target.ts';
import { Sinks } from './sinks.ts';

function nodeOf(databases: object): RunningNode {
  const database = { status: () => ({ clusterId: 'c' }) };
  return { id: 'a', database, databases } as unknown as RunningNode;
}

test('run() saves no position for a sink that was removed', async (t) => {
  const end = new AbortController();
  let sinks: object = { out: { url: 'stdout:' } };
  const changes: Database['changes'] = ({ caller }) =>
    new Promise((resolve) => {
      sinks = {};
      end.abort();
      caller?.onDisconnect(() => {
        resolve({ records: [], through: 5 });
      });
    });
  const databases = {
    knownForSinks: () => [{ id: 1, name: 'main', settings: { sinks } }],
    find: () => ({ changes, leader: () => ({ id: 'a' }) }),
    saveSinkPosition: t.mock.fn(),
  };
  const node = nodeOf(databases);
  await new Sinks({
    clock: SYSTEM_CLOCK,
    open: openTarget,
    directory: '',
    own: null,
    logger: silentLogger,
  }).run(node, end.signal);
  assert.equal(databases.saveSinkPosition.mock.callCount(), 0);
});

test('run() starts the sinks of a database when another database has no leader', async (t) => {
  const end = new AbortController();
  const settings = { sinks: { out: { url: 'stdout:' } } };
  const caughtUp = (): Promise<void> => {
    end.abort();
    return Promise.reject(new Error('no leader'));
  };
  const changes = t.mock.fn(() => Promise.resolve({ records: [], through: 0 }));
  const databases = {
    knownForSinks: () => ['other', 'main'].map((name, id) => ({ id, name, settings })),
    find: (name: string) => ({
      changes,
      caughtUp,
      leader: () => (name === 'main' ? { id: 'a' } : null),
    }),
    saveSinkPosition: t.mock.fn(),
  };
  const node = nodeOf(databases);
  await new Sinks({
    clock: SYSTEM_CLOCK,
    open: openTarget,
    directory: '',
    own: null,
    logger: silentLogger,
  }).run(node, end.signal);
  assert.equal(changes.mock.callCount(), 1);
});

test('run() restarts a sink that was given another position between two checks', async () => {
  const end = new AbortController();
  const out = { url: 'stdout:', position: '7' };
  const asked: (number | null)[] = [];
  const changes: Database['changes'] = ({ after, caller }) =>
    new Promise((resolve) => {
      const answer = (): void => resolve({ records: [], through: 9 });
      if (asked.push(after) === 1) {
        out.position = '2';
        answer();
      } else caller?.onDisconnect(answer);
      if (after === 2) end.abort();
    });
  const databases = {
    knownForSinks: () => [{ id: 1, name: 'main', settings: { sinks: { out } } }],
    find: () => ({ changes, leader: () => ({ id: 'a' }) }),
    // The sink must not save its position in this test. If it does, stop early so the test fails.
    saveSinkPosition: () => end.abort(),
  };
  const node = nodeOf(databases);
  await new Sinks({
    clock: SYSTEM_CLOCK,
    open: openTarget,
    directory: '',
    own: null,
    logger: silentLogger,
  }).run(node, end.signal);
  assert.equal(asked.at(-1), 2);
});
