import assert from 'node:assert/strict';
import { test } from 'node:test';

import { toHex } from '../../base/pure/bytes.ts';
import { KeptReplies } from './kept-replies.ts';
import { factsOf, stateOf } from './metadata.ts';
import { FIRST_STATE, type State } from './sequence.ts';

const STATE: State = {
  ...FIRST_STATE,
  index: 400,
  digest: '000102030405060708090a0b0c0d0e0f',
  clockMs: 1_797_000_000_123,
  settings: 1,
};

const HEADER = {
  revision: 300,
  epoch: 2,
  isSealed: true,
  limits: {
    changes: true,
    maxBytes: 3,
    statementTimeoutMs: 4,
    changesMaxBytes: 5,
    changesMaxAgeMs: 6,
  },
};

const EARLIER = [
  ['a1a2a3a4a5a6a7a8', 7],
  ['b1b2b3b4b5b6b7b8', 300],
] as const;

const RUNS = { earlier: EARLIER, id: 'c1c2c3c4c5c6c7c8' };

/** The time, the settings, and no replies. */
const FIXED = '7bf28b65a2010000010000';
const STORED_HEADER = '08ac02020303040506';
const STORED_EARLIER = '02a1a2a3a4a5a6a7a807b1b2b3b4b5b6b7b8ac02';
const STORED_RUNS = `${STORED_EARLIER}08c1c2c3c4c5c6c7c8`;

/** Later releases must read these bytes. Without runs, they are those of release 0.8. */
const GOLDEN: Readonly<Record<string, readonly [Partial<State>, string]>> = {
  'a plain state': [{}, FIXED],
  'a header': [{ header: HEADER }, FIXED + STORED_HEADER],
  'runs without a header': [{ runs: RUNS }, `${FIXED}00${STORED_RUNS}`],
  'runs and a header': [{ header: HEADER, runs: RUNS }, FIXED + STORED_HEADER + STORED_RUNS],
  'only earlier runs': [{ runs: { earlier: EARLIER, id: null } }, `${FIXED}00${STORED_EARLIER}00`],
};

for (const [name, [fields, golden]] of Object.entries(GOLDEN))
  test(`factsOf() and stateOf() match the golden bytes of ${name}`, () => {
    const state = { ...STATE, ...fields };
    const { digest, metadata } = factsOf(state, new KeptReplies());
    assert.equal(toHex(metadata), golden);
    const mark = { index: state.index, digest, metadata: Buffer.from(golden, 'hex') };
    assert.deepEqual(stateOf(mark).start, state);
  });
