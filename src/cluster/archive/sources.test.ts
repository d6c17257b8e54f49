import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeEntries } from '../../database/history/block.ts';
import { Sources } from './sources.ts';

const GROUP = 4;
const FROM = { index: 7, clockMs: 1000, digest: '11'.repeat(16), settings: 1 };
const TO = { index: 9, clockMs: 2000, digest: '22'.repeat(16) };
const RUNS = { earlier: [['aa'.repeat(8), 5]], id: 'bb'.repeat(8) };
const LAST = { index: TO.index, digest: TO.digest, runs: RUNS };
const BLOCK = encodeEntries(FROM, { ...TO, settings: 0 }, [{ index: 9, data: Uint8Array.of(1) }]);
const GOLDEN_RUNS = '01aaaaaaaaaaaaaaaa0508bbbbbbbbbbbbbbbb';

/** Returns the sources of a lone node whose history is `BLOCK`, and a way to ask it as a peer. */
function loneNode() {
  let handler;
  const record = { id: GROUP, endedMs: null, placement: null };
  const node = {
    id: 'a',
    members: [],
    opened: { disks: { problem: null }, calls: { handle: (...given) => (handler = given[2]) } },
    host: { groups: { replica: () => null } },
    history: { learn: () => {}, entries: () => [{ from: FROM, to: TO, read: () => BLOCK }] },
    held: new Map([[GROUP, { use: (work) => work({ caughtUp: () => {} }) }]]),
    machines: new Map([[GROUP, { recorder: { flush: () => {}, last: LAST } }]]),
  };
  const agent = { catchUp: () => {}, catalog: { databases: new Map([[GROUP, record]]) } };
  const sources = new Sources({ node, agent, clock: { now: () => 0 } }, null);
  const ask = (question) =>
    new Promise((resolve) =>
      handler('b', Buffer.from(JSON.stringify(question)), (error, answer) =>
        resolve(error ?? Buffer.from(answer)),
      ),
    );
  return { sources, ask };
}

test('an answer with entries keeps its bytes on the wire, with and without runs', async () => {
  const { ask } = loneNode();
  const question = { kind: 'entries', group: GROUP, after: FROM };
  const block = Buffer.from(BLOCK).toString('hex');
  const withoutRuns = await ask(question);
  assert.equal(withoutRuns.toString('hex'), `01${block}`);
  const withRuns = await ask({ ...question, wantsRuns: true });
  assert.equal(withRuns.toString('hex'), `81${GOLDEN_RUNS}${block}`);
});

test('entries() reads the runs that precede the blocks', async () => {
  const { blocks, end, runs, rest } = await loneNode().sources.entries(GROUP, FROM);
  assert.deepEqual({ end, runs, rest }, { end: TO, runs: RUNS, rest: 'none' });
  assert.deepEqual(Buffer.concat(blocks), Buffer.from(BLOCK));
});

test('an answer with a position keeps its text on the wire', async () => {
  const answer = await loneNode().ask({ kind: 'position', group: GROUP, wanted: null });
  const runs = '{"earlier":[["aaaaaaaaaaaaaaaa",5]],"id":"bbbbbbbbbbbbbbbb"}';
  assert.equal(answer.toString(), `{"index":9,"digest":"${TO.digest}","runs":${runs}}`);
});
