import assert from 'node:assert/strict';
import { test } from 'node:test';

import { latestCut, type ScannedFile } from './cut.ts';

/** `labels` has the numbers of commits. `~3` follows a gap, and `3!` is beyond the time. */
function file(labels: string, changes: Partial<ScannedFile> = {}): ScannedFile {
  const commits = [...labels.matchAll(/(~?)(\d)(!?)/g)].map(([, gap, number, beyond], index) => ({
    metadataIndex: 7,
    number: Number(number),
    index,
    clockMs: 0,
    followsGap: gap !== '',
    isBeyond: beyond !== '',
  }));
  return { index: 0, startsLate: false, lack: null, isWanted: true, commits, ...changes };
}

const GAP = { lack: 'a gap' };
const UNREAD = file('', { ...GAP, index: null, isWanted: false });

const CASES: Readonly<Record<string, readonly [ScannedFile[], string | undefined]>> = {
  'ends before a commit that no gap explains': [[file('0 3'), file('1')], '01'],
  'ends before the first commit of a gap': [[file('0', GAP), file('1 3')], '01'],
  'goes on after a gap': [[file('0 ~4'), file('1 3 5')], '01345'],
  'takes no end of a gap while another lasts': [[file('0 ~4'), file('1', GAP)], '01'],
  'takes the states between two gaps': [[file('0 ~3', GAP), file('1 4 6')], '0134'],
  'finds nothing without a state of each file': [[file('', { index: null }), file('0')], undefined],
  'begins where a file has its first state': [[file('~2', { index: null }), file('0')], '02'],
  'passes the commits that have expired': [[file('', { startsLate: true }), file('1 3')], '13'],
  'passes no missing commit after those': [[file('2', { startsLate: true }), file('1 4')], '12'],
  'passes the commits of an unwanted file': [[UNREAD, file('1 5'), file('3')], '135'],
  'passes none that is beyond the time': [[UNREAD, file('1 5'), file('3!')], '1'],
};

for (const [name, [files, expected]] of Object.entries(CASES))
  test(`latestCut() ${name}`, () => {
    const numbers = latestCut(files)?.included.map(({ number }) => number);
    assert.equal(numbers?.join(''), expected);
  });
