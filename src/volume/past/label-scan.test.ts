import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { encodeEntries } from '../../database/history/block.ts';
import { LATEST, type Moment } from '../../database/history/moment.ts';
import { encodeEntry, FIRST_DIGEST, NO_BODY } from '../../database/state/entry.ts';
import { FIRST_STATE } from '../../database/state/sequence.ts';
import { encodePageOutcome } from '../../sqlite/request/page-change.ts';
import { latestCut } from './cut.ts';
import { type LabelledCommit, LabelScan } from './label-scan.ts';
import { checkCertain } from './moment.ts';

type Commit = readonly [label: string, clockMs: number, failure?: QuorliteError];

/** Scans the commits of one database, for the metadata's index 7 and the time 100. */
function scan(...commits: Commit[]): LabelledCommit[] {
  return scanFor({ ...LATEST, clockMs: 100 }, commits);
}

function scanFor(moment: Moment, commits: readonly Commit[]): LabelledCommit[] {
  const fields = {
    begins: true,
    ends: true,
    holds: false,
    settings: 0,
    base: FIRST_DIGEST,
    rows: null,
    newHeader: null,
  };
  const entries = commits.map(([digest, clockMs, failure], at) => {
    const key = { client: 'c', number: at, received: at, since: 0, digest };
    const replies = [{ key, results: encodePageOutcome(failure ?? at) }];
    return { index: at + 1, data: encodeEntry({ ...fields, clockMs, replies }, NO_BODY) };
  });
  const block = encodeEntries(FIRST_STATE, { ...FIRST_STATE, index: entries.length }, entries);
  const labels = new LabelScan(0, { metadataIndex: 7, moment });
  for (const _ of labels.take(Buffer.concat([block].flat())));
  return labels.commits;
}

function numbersOf(...databases: LabelledCommit[][]): number[] | undefined {
  const whole = { index: 0, startsLate: false, lack: null, isWanted: true };
  const cut = latestCut(databases.map((commits) => ({ ...whole, commits })));
  return cut?.included.map(({ number }) => number);
}

test('a slow clock brings in no commit that follows a later change of the folder', () => {
  assert.deepEqual(numbersOf(scan(['8.0', 50])), []);
});

test('a slow clock brings in no commit that follows a later one of another database', () => {
  const slow = scan(['7.0', 50], ['7.2', 52]);
  assert.deepEqual(numbersOf(slow, scan(['7.1', 100])), [0, 1, 2]);
  assert.deepEqual(numbersOf(slow, scan(['7.1', 101])), [0]);
  const refused = scan(['7.1', 99, new QuorliteError('disk-full', 'full')], ['7.1', 101]);
  assert.deepEqual(numbersOf(slow, refused), [0]);
});

test('a time that has happened twice between two changes of the folder names its commits', () => {
  const stretches = [
    [0, 90_000],
    [40_000, 200_000],
  ] as const;
  const clocks = { nowMs: 200_000, readings: [{ stretches, strays: [] }] };
  const stamps = [10_000, 70_000, 45_000, 150_000];
  const labelled = stamps.map((clockMs, number): Commit => [`7.${number}`, clockMs]);
  const commits = scanFor({ ...LATEST, clockMs: 50_000, clocks }, labelled);
  const cut = latestCut([{ index: 0, startsLate: false, lack: null, isWanted: true, commits }]);
  assert.throws(
    () =>
      checkCertain(
        must(cut, () => 'No cut'),
        7,
      ),
    /from index 7\.1 to 7\.3\. Give a log index/,
  );
});
