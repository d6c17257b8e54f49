import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Survival } from '../../base/pure/redundancy.ts';
import { at, judged, SILENT, votersOf, witnessAt } from './facts.suite.ts';
import type { ChainFacts, MemberFacts } from './facts.ts';

const EMPTY: MemberFacts = { ...SILENT, state: 'up' };
const KEEPS = witnessAt(9, { after: 3 });
const GAVE_UP = witnessAt(9, { after: 7, hasGivenUp: true });
const CHAIN: ChainFacts = { epoch: 2, minimum: 2, order: ['a', 'b'], complete: ['a'] };

function then(earlier: MemberFacts, later: MemberFacts): MemberFacts {
  return { ...later, earlier: earlier.copy };
}

/** The state, the copies, the losses and the causes. */
function textOf({ state, copies, losses, causes }: Survival): string {
  const parts = [
    copies.map((nodes) => nodes.join('')),
    losses.map(({ nodes, effect }) => `${nodes.join('')}:${effect}`),
    causes.map(({ node, kind }) => `${node}:${kind}`),
  ];
  return [state, ...parts.map((part) => part.join(' ') || '-')].join(' | ');
}

const CASES: [string, Record<string, MemberFacts>, string, ChainFacts?][] = [
  ['one node', { a: at(9) }, 'healthy | a | a:data-loss | -'],
  ['two nodes', { a: at(9), b: at(9) }, 'healthy | a b | a:recovery b:recovery | -'],
  ['a lagging third node', { a: at(9), b: at(9), c: at(1) }, 'healthy | a b | - | -'],
  ['a database that was never used', { a: EMPTY, b: EMPTY, w: EMPTY }, 'healthy | a b | - | -'],
  [
    'a silent third node',
    { a: at(9), b: at(9), c: SILENT },
    'degraded | a b | a:outage b:outage | c:silent',
  ],
  [
    'a silent node that had everything',
    { a: at(9), b: at(9), c: { ...at(9), state: 'silent' } },
    'degraded | a b c | a:outage b:outage | c:silent',
  ],
  [
    'a silent node that must have acknowledged',
    { a: at(9), b: at(3), c: SILENT },
    'degraded | a c | a:outage b:outage | b:behind c:silent',
  ],
  [
    'a standby that has come back empty',
    { a: at(9), b: { ...at(5), state: 'silent', absence: 'empty' }, w: KEEPS },
    'at-risk | a | a:data-loss w:recovery | b:silent',
  ],
  [
    'a third node that has long been silent',
    { a: at(9), b: at(9), c: { ...at(9), state: 'silent', absence: 'long' } },
    'degraded | a b | a:recovery b:recovery | c:silent',
  ],
  [
    'an empty node that must have acknowledged',
    { a: at(9), b: at(3), c: { ...SILENT, absence: 'empty' } },
    'at-risk | a | a:data-loss b:recovery | b:behind c:silent',
  ],
  [
    'two silent nodes',
    { a: at(9), b: SILENT, c: SILENT },
    'unavailable | ab ac bc | a:outage b:outage c:outage | b:silent c:silent',
  ],
  [
    'a sick disk',
    { a: at(9), b: at(9), c: { ...at(9), state: 'sick' } },
    'degraded | a b c | a:outage b:outage | c:sick',
  ],
  ['a witness that keeps the rest', { a: at(9), b: at(3), w: KEEPS }, 'healthy | a bw | - | -'],
  ['a witness that keeps everything', { a: at(9), b: EMPTY, w: at(9) }, 'healthy | a w | - | -'],
  ['a gap of one entry', { a: at(9), b: at(2), w: KEEPS }, 'at-risk | a | a:data-loss | b:behind'],
  [
    'a stopped standby',
    { a: at(9), b: SILENT, w: KEEPS },
    'degraded | a bw | a:outage w:outage | b:silent',
  ],
  [
    'a stopped standby, and no room',
    { a: at(9), b: SILENT, w: GAVE_UP },
    'at-risk | a | a:data-loss w:outage | b:silent w:no-room',
  ],
  [
    'a standby that has passed the gap',
    { a: at(9), b: at(7), w: GAVE_UP },
    'healthy | a bw | - | -',
  ],
  [
    'a majority without the data',
    { a: SILENT, b: at(3), w: GAVE_UP },
    'unavailable | a | a:data-loss b:outage w:outage | a:silent b:behind w:no-room',
  ],
  [
    'a commit that only the silent leader knew',
    { a: SILENT, b: at(3), w: witnessAt(9, { after: 3, commit: 3 }) },
    'degraded | ab aw bw | b:outage w:outage | a:silent b:behind',
  ],
  [
    'a silent witness that may have given up',
    { a: at(9), b: at(3), w: { ...KEEPS, state: 'silent' } },
    'at-risk | a | a:data-loss b:outage | b:behind w:silent',
  ],
  [
    'entries that the leader has not committed',
    { a: at(9, { commit: 3, isLeading: true }), b: at(3), w: SILENT },
    'degraded | a b | a:outage b:outage | w:silent',
  ],
  [
    'writes between the answers',
    { a: then(at(9), at(30)), b: then(at(5), at(12)), c: at(1) },
    'healthy | a b | - | -',
  ],
  [
    'a witness that shortens its log between the answers',
    { a: at(9), b: then(at(1), at(4)), w: then(KEEPS, witnessAt(9, { after: 7 })) },
    'healthy | a bw | - | -',
  ],
  [
    'a witness that gives up between the answers',
    { a: at(9), b: at(4), w: then(KEEPS, GAVE_UP) },
    'at-risk | a | a:data-loss | b:behind w:no-room',
  ],
  [
    'the long log of a deposed leader',
    { a: at(9), b: at(3, { end: { index: 20, term: 1 } }), w: GAVE_UP },
    'at-risk | a | a:data-loss | b:behind w:no-room',
  ],
  [
    'a lost log',
    { a: at(9), b: at(9), c: at(0, { isRecovering: true }) },
    'degraded | a b | a:recovery b:recovery | c:damaged c:behind',
  ],
  [
    'a lost log that may have been the second copy',
    { a: at(9), b: SILENT, c: at(0, { isRecovering: true }) },
    'unavailable | a | a:data-loss b:recovery c:outage | b:silent c:damaged c:behind',
  ],
  [
    'a damaged standby',
    { a: at(9), b: at(9, { damage: 1 }), w: KEEPS },
    'at-risk | a | a:data-loss | b:damaged',
  ],
  [
    'a standby that was damaged when it stopped',
    { a: at(9), b: { ...at(9, { hasState: false }), state: 'silent' }, w: KEEPS },
    'at-risk | a | a:data-loss w:outage | b:silent',
  ],
  [
    'damage in each copy',
    { a: at(9, { damage: 1 }), b: at(9, { damage: 1 }), w: KEEPS },
    'damaged | - | - | a:damaged b:damaged',
  ],
  [
    'five nodes with two copies',
    { a: at(9), b: at(9), c: at(3), d: at(3), w: GAVE_UP },
    'at-risk | a b | ab:data-loss | c:behind d:behind w:no-room',
  ],
  [
    'a joint configuration',
    { a: at(9, { voters: [votersOf('abd'), votersOf('abc')] }), b: at(9), c: SILENT, d: at(9) },
    'degraded | a b d | a:outage b:outage | c:silent',
  ],
  [
    'a silent node that the witness does not wait for',
    { a: at(9), b: at(9), c: at(9), d: SILENT, w: KEEPS },
    'degraded | a b c | ab:outage ac:outage aw:outage bc:outage bw:outage cw:outage | d:silent',
  ],
  ['a chain with a spare node', { a: at(9), b: at(9), c: EMPTY }, 'healthy | a b | - | -', CHAIN],
  [
    'a chain without one',
    { a: at(9), b: at(9) },
    'healthy | a b | a:recovery b:recovery | -',
    CHAIN,
  ],
  [
    'a chain whose nodes are silent',
    { a: { ...at(9), state: 'silent' }, b: SILENT, c: at(9), d: EMPTY },
    'unavailable | a b | a:outage b:outage c:outage d:outage | a:silent b:silent',
    CHAIN,
  ],
];

for (const [name, members, expected, chain] of CASES) {
  test(`survivalOf() judges ${name}`, () => {
    assert.equal(textOf(judged(members, chain)), expected);
  });
}
