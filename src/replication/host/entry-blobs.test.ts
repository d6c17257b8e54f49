import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { QuorliteError } from '../../base/pure/errors.ts';
import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { Append } from '../raft/message.ts';
import type { Replica } from '../replica/replica.ts';
import { type EntryBlobs, HeldAppends } from './entry-blobs.ts';

/** `5` is an append with that entry, in term 2, and `5@3` one in term 3. The others are events. */
const CASES: [behavior: string, steps: string, delivered: string][] = [
  ['holds an append, and those behind it', '5 6', ''],
  ['delivers in order once the attachments are stored', '5 6 stored', '5 6'],
  ['does not wait if nothing is missing', 'stored 5 6', '5 6'],
  ['looks again after a fetch', '5 deleted', ''],
  ['drops the appends after a failed fetch', '5 6 failed stored', ''],
  ['takes a repeated append after a failed fetch', '5 failed 5 stored', '5'],
  ['fetches nothing for committed entries', '4', '4'],
  ['fetches nothing behind a gap', '9', '9'],
  ['fetches nothing for a former leader', '5@1', '5@1'],
  ['lets a new leader overtake', '5 4@3', '4@3'],
  ['drops the appends of an older term', '5 5@3 6 stored', '5@3'],
  ['drops the appends of a node that has disconnected', '5 leader-gone stored', ''],
  ['ignores the loss of another node', '5 other-gone stored', '5'],
  ['delivers nothing to a closed replica', '5 closed stored', ''],
  ['holds at most 64 appends', `${'5 '.repeat(70)}stored`, '5 '.repeat(64).trim()],
];

for (const [behavior, steps, delivered] of CASES)
  test(`HeldAppends ${behavior}`, async () => {
    const follower = makeFollower();
    for (const step of steps.split(' ')) {
      follower.take(step);
      await nextTurn();
    }
    assert.equal(follower.delivered.join(' '), delivered);
    assert.equal(follower.lines.length, Number(steps.includes('failed')));
  });

/** The log ends with the committed entry 4. All blobs are missing until `stored`. */
function makeFollower() {
  const lines: string[] = [];
  const delivered: string[] = [];
  const replica = { group: 1, isClosed: false, core: { currentTerm: 2, last: 4, commit: 4 } };
  const fetches: PromiseWithResolvers<void>[] = [];
  let isStored = false;
  const fetchForEntries: EntryBlobs['fetchForEntries'] = (_group, entries) => {
    if (isStored || entries.length === 0) return null;
    const fetch = Promise.withResolvers<void>();
    fetches.push(fetch);
    return fetch.promise;
  };
  const held = new HeldAppends({
    clock: SYSTEM_CLOCK,
    logger: recordingLogger(lines),
    entryBlobs: () => ({ mayHave: () => true, fetchForEntries }),
    deliver: (_replica, { previous, term }) =>
      void delivered.push(`${previous.index + 1}${term === 2 ? '' : `@${term}`}`),
  });
  const take = (step: string): void => {
    isStored ||= step === 'stored';
    if (step === 'stored' || step === 'deleted') for (const one of fetches) one.resolve();
    else if (step === 'failed') fetches.at(-1)?.reject(new QuorliteError('disk-full', 'no room'));
    else if (step === 'closed') replica.isClosed = true;
    else if (step.endsWith('-gone')) held.onDisconnected(step.replace('-gone', ''));
    else held.take(replica as Replica, appendOf(step));
  };
  return { take, delivered, lines };
}

function appendOf(step: string): Append {
  const [index, term = 2] = step.split('@').map(Number) as [number, number?];
  const previous = { index: index - 1, term };
  return { from: 'leader', term, previous, entries: [{ index }] } as unknown as Append;
}
