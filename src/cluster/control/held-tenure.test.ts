import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { QuorliteError } from '../../base/pure/errors.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Scope } from '../../base/system/scope.ts';
import { resign } from '../catalog/tenures.ts';
import { HeldTenure } from './held-tenure.ts';

const CLAIM = [['the claim']];
const WON = { rows: [{ term: 7n }] };
const NO_ROW = { rows: [] };
const NO_ANSWER = new QuorliteError('unknown-outcome', 'no answer');

const resignationOf = (number) => resign({ subject: 'shop', number }, 'a');
const catalogWith = (tenure, node) => ({
  newestTenure: tenure,
  volumeTenures: new Map([['shop', { term: tenure, node }]]),
});

/** Node `a` with a claim under way. The test answers its `requests`, and ends its `waits`. */
function claiming({ electionTimeoutMs = 1000, ...options } = {}) {
  const clock = new ManualClock();
  const scope = new Scope({ clock, logger: { error: (text) => assert.fail(text) } });
  const facts = { leader: 'b', hangs: false, isShort: false };
  const watch = { claimed: new Set() };
  const isClaimed = () => watch.claimed.has('shop');
  const requests = [];
  const waits = [];
  const pend = (list, fields) =>
    new Promise((resolve, reject) => void list.push({ ...fields, resolve, reject }));
  const table = { change: (changes) => pend(requests, { changes, wasClaimed: isClaimed() }) };
  const agent = { catalog: catalogWith(3, null), until: (holds) => pend(waits, { holds }) };
  const room = {
    get isShort() {
      return facts.isShort;
    },
  };
  const node = {
    id: 'a',
    electionTimeoutMs,
    writeBarrier: { refusal: () => null },
    host: { requests: { replica: { room } }, config: { members: ['a', 'b', 'c'] } },
    opened: { storage: { journal: { isStarved: false } } },
  };
  const held = new HeldTenure(
    { agent, catalog: { leader: () => facts.leader }, clock, node, scope, table, watch },
    {
      subjects: ['shop'],
      cutOffMs: 500,
      isDiskHanging: () => facts.hangs,
      onHangingDisk: 'cut off',
      resignation: 'confirmed',
      ...options,
    },
  );
  const checkAfter = (ms, changed = {}) => {
    clock.advance(ms);
    Object.assign(facts, changed);
    return held.check()?.message ?? null;
  };
  return { held, claim: held.claim(CLAIM), agent, scope, requests, waits, isClaimed, checkAfter };
}

/** The same node when it has tenure 7, which its catalog does not show yet. */
async function holding(options) {
  const node = claiming(options);
  node.requests.shift().resolve(WON);
  await node.claim;
  return node;
}

test('claim() tells the watch before it sends, and returns the tenure', async () => {
  const { claim, requests } = claiming();
  assert.partialDeepStrictEqual(requests, [{ changes: CLAIM, wasClaimed: true }]);
  requests[0].resolve(WON);
  assert.partialDeepStrictEqual(await claim, { subjects: ['shop'], number: 7 });
});

test('claim() returns null when it is refused, and keeps the tenure before', async () => {
  const { held, requests, isClaimed } = await holding();
  const again = held.claim(CLAIM);
  requests[0].resolve(NO_ROW);
  assert.equal(await again, null);
  assert.equal(held.tenure.number, 7);
  assert.equal(isClaimed(), true);
});

for (const [electionTimeoutMs, cutOffMs, limitMs] of [
  [1000, null, 10_000],
  [15_000, null, 45_000],
  [15_000, 500, 500],
] as const)
  test(`check() fails ${limitMs} ms after a loss is noticed, also after a pause`, async () => {
    const { checkAfter, isClaimed } = await holding({ electionTimeoutMs, cutOffMs });
    assert.equal(checkAfter(0, { leader: null }), null);
    assert.equal(checkAfter(limitMs, { leader: 'b' }), null);
    assert.equal(checkAfter(2 * limitMs, { leader: null }), null);
    assert.equal(checkAfter(limitMs - 1), null);
    assert.equal(checkAfter(1), 'its node has lost the majority');
    assert.equal(isClaimed(), true);
  });

test('check() can count a hanging disk as time without a majority', async () => {
  const { checkAfter } = await holding();
  assert.equal(checkAfter(0, { leader: null }), null);
  assert.equal(checkAfter(499, { leader: 'b', hangs: true }), null);
  assert.equal(checkAfter(1), 'the disk of its node hangs');
});

test('check() counts a catalog that stays behind for room as time without a majority', async () => {
  const { checkAfter } = await holding();
  assert.equal(checkAfter(0, { isShort: true }), null);
  assert.equal(checkAfter(499), null);
  assert.equal(checkAfter(1), 'its node has lost the majority');
});

test('check() can resign as soon as the disk hangs', async () => {
  const options = { onHangingDisk: 'resign', resignation: 'immediate' };
  const { checkAfter, requests } = await holding(options);
  assert.equal(checkAfter(0, { hangs: true }), 'the disk of its node hangs');
  assert.partialDeepStrictEqual(requests, [{ changes: resignationOf(7), wasClaimed: false }]);
});

test('an immediate resign() frees a tenure whose claim has no answer, and only once', async () => {
  const { held, agent, requests } = claiming({ resignation: 'immediate' });
  agent.catalog = catalogWith(9, 'a');
  const resigned = Promise.all([held.resign(), held.resign()]);
  assert.deepEqual(
    requests.map(({ changes }) => changes),
    [CLAIM, resignationOf(9)],
  );
  requests[1].reject(NO_ANSWER);
  await resigned;
});

test('a confirmed resign() awaits the claim, and keeps it until the tenure is over', async () => {
  const { held, requests, waits, isClaimed } = claiming();
  const resigned = held.resign();
  await nextTurn();
  requests[0].resolve(WON);
  await nextTurn();
  assert.deepEqual(requests[1].changes, resignationOf(7));
  requests[1].resolve(NO_ROW);
  await nextTurn();
  assert.equal(isClaimed(), true);
  assert.equal(waits[0].holds(catalogWith(7, 'a')), false);
  assert.equal(waits[0].holds(catalogWith(7, null)), true);
  waits[0].resolve(true);
  await resigned;
  assert.equal(isClaimed(), false);
});

for (const [request, begin] of [
  ['claim', claiming],
  ['resignation', holding],
] as const)
  test(`a confirmed resign() withdraws when the ${request} fails`, async () => {
    const { held, requests, isClaimed } = await begin();
    const resigned = held.resign();
    await nextTurn();
    requests[0].reject(NO_ANSWER);
    await resigned;
    assert.equal(isClaimed(), false);
  });

for (const [state, cause] of [
  ['is cut off', ({ checkAfter }) => checkAfter(0, { leader: null })],
  ['has stopped', ({ scope }) => scope.stop()],
] as const)
  test(`a confirmed resign() only withdraws when the node ${state}`, async () => {
    const node = await holding({ cutOffMs: 0 });
    cause(node);
    void node.held.resign();
    await nextTurn();
    assert.deepEqual(node.requests, []);
    assert.equal(node.isClaimed(), false);
  });
