import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NEW_BACKLOG, nextWork, type Situation, SPAN_BYTES } from './backlog.ts';

const END = { index: 7, digest: 'seven', clockMs: 1 };
const SPAN = { end: END, log: { first: 1, last: 2, sinceMs: 50 }, bytes: 9, pageCount: 1 };
const CHECKED = { entries: { kind: 'checked', askAt: 0, sameThrough: 9 } };
const AWAKE = { kind: 'awake', last: END, applied: 8, isInTouch: true };
const AHEAD = { ...AWAKE, last: { index: 8, digest: 'eight' } };

const asleep = (lastIndex: number) => ({ local: { kind: 'asleep', lastIndex } });
const fetched = (after: object) => ({ entries: { kind: 'fetched', entries: { after } } });
const having = (spans: object[], endedMs: number | null = null) => ({
  archived: { spans, endedMs },
});
const ask = { kind: 'ask', after: END };
const add = (what: string) => ({ kind: 'add', what });
const copy = (at: unknown) => ({ kind: 'copy', at });
const complete = (sameThrough: number | null) => ({ kind: 'complete', sameThrough });
const paused = (copyAt: number, renewAt: number) => ({ base: { kind: 'none', copyAt, renewAt } });

const CASES: [string, object, object, object[]][] = [
  ['copies a group without a base', {}, having([]), [copy('first')]],
  ['pauses after a failed copy', paused(101, 0), having([]), []],
  ['waits for a base that is uploading', { base: { kind: 'uploading' } }, having([]), []],
  [
    'adds an uploaded base first',
    { ...fetched(END), base: { kind: 'uploaded' } },
    {},
    [add('base')],
  ],
  ['records that no base can be made', { base: { kind: 'lost' } }, having([], 5), [add('base')]],
  ['copies the latest state after a gap', { entries: { kind: 'gap' } }, {}, [copy('latest')]],
  ['replaces a damaged span', CHECKED, having([{ ...SPAN, isDamaged: true }]), [copy('latest')]],
  ['trusts an awake log only after a check', {}, {}, [ask]],
  ['pauses after a failed question', { entries: { kind: 'unchecked', askAt: 101 } }, {}, []],
  ['asks one question at a time', { entries: { kind: 'asking' } }, { local: AHEAD }, []],
  ['adds fetched entries', fetched(END), {}, [add('fetched')]],
  ['drops fetched entries that no longer fit', fetched({ digest: 'six' }), {}, [ask]],
  ['adds local entries', CHECKED, { local: AHEAD }, [add('local')]],
  ['notes entries that change nothing', CHECKED, {}, [complete(8)]],
  ['asks if the node has lost touch', CHECKED, { local: { ...AWAKE, isInTouch: false } }, [ask]],
  ['asks if the node has no state', CHECKED, { local: { kind: 'absent' } }, [ask]],
  ['asks for the end of a removed group', CHECKED, having([SPAN], 5), [ask]],
  ['lets a group sleep whose log ends with the archive', {}, asleep(7), [complete(null)]],
  ['lets a group sleep whose later entries change nothing', CHECKED, asleep(9), [complete(9)]],
  ['wakes a group with unknown entries', CHECKED, asleep(10), [ask]],
  ['renews an old base', CHECKED, { wornMs: 51 }, [copy(END), complete(8)]],
  [
    'renews no base within a transaction',
    CHECKED,
    { wornMs: 51, local: { ...AWAKE, last: { ...END, ends: false } } },
    [complete(8)],
  ],
  [
    'pauses after a renewal without a base',
    { ...CHECKED, ...paused(0, 101) },
    { wornMs: 51 },
    [complete(8)],
  ],
  [
    'renews no base without entries',
    CHECKED,
    { ...having([{ ...SPAN, log: null }]), wornMs: 51 },
    [complete(8)],
  ],
  [
    'renews a base that its entries outgrow',
    CHECKED,
    { ...having([{ ...SPAN, bytes: SPAN_BYTES + 1 }]), local: AHEAD },
    [copy(END), add('local')],
  ],
];

for (const [name, backlog, situation, expected] of CASES)
  test(`nextWork() ${name}`, () => {
    const usual = { ...having([SPAN]), local: AWAKE, now: 100, wornMs: 0 };
    const all = { ...usual, ...situation } as unknown as Situation;
    assert.deepEqual(nextWork({ ...NEW_BACKLOG, ...backlog }, all), expected);
  });
