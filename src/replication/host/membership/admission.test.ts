import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Hello } from '../../peer/transport.ts';
import { admit, type AdmissionView } from './admission.ts';

const view: AdmissionView = {
  id: 'n1',
  cluster: 'c1',
  removed: new Set(['a9']),
  config: {
    voters: ['n1', 'n2'],
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    members: [
      {
        id: 'n1',
        incarnation: 'a1',
        peerAddress: 'h:1',
        clientAddress: 'h:2',
        role: 'voter',
        zone: '',
      },
      {
        id: 'n2',
        incarnation: 'a2',
        peerAddress: 'h:3',
        clientAddress: 'h:4',
        role: 'voter',
        zone: '',
      },
    ],
  },
};

const hello: Hello = {
  id: 'n2',
  incarnation: 'a2',
  cluster: 'c1',
  peerAddress: 'h:3',
  clientAddress: 'h:4',
  role: 'voter',
  zone: '',
  version: '0.7.0',
  entryFormat: 1,
  founders: '',
  recovering: [],
};

test('admit() accepts a member, and a new node that has no cluster yet', () => {
  assert.equal(admit(view, hello), null);
  assert.equal(admit(view, { ...hello, id: 'n3', cluster: null }), null);
});

test('R13: admit() refuses a known id with a re-created data directory and says what to do', () => {
  for (const cluster of [null, 'c1']) {
    const reason = admit(view, { ...hello, incarnation: 'zz', cluster });
    assert.match(reason ?? '', /^wrong-incarnation: .*n2.*Remove the member/);
  }
});

test('admit() refuses a node of another cluster, and a removed node', () => {
  assert.match(admit(view, { ...hello, cluster: 'c2' }) ?? '', /^wrong-cluster: .*join addresses/);
  assert.match(
    admit(view, { ...hello, id: 'n9', incarnation: 'a9' }) ?? '',
    /^not-member: .*n9 was removed/,
  );
});

test('admit() lets a removed node rejoin under its old id with an empty data directory', () => {
  const back = { ...hello, id: 'n9', incarnation: 'new' };
  assert.equal(admit(view, { ...back, cluster: null }), null);
  assert.equal(admit(view, back), null, 'n9 is admitted before n1 learns that it rejoined');
});

test('admit() tells a member older than 0.7 what to do, without making it stop', () => {
  for (const format of [2, 3, 4, 5, 6]) {
    const old = { ...hello, version: `0.${format}.1`, entryFormat: format };
    assert.match(
      admit({ ...view, leastFormat: format }, old) ?? '',
      /^unavailable: Node n2 runs quorlite 0\.\d\.1.* Stop all nodes/,
    );
    assert.match(admit({ ...view, leastFormat: 7 }, old) ?? '', /^unavailable: .*Update the node/);
  }
});

test('admit() accepts release 0.7 and all later ones', () => {
  for (const version of ['0.7.0', '0.8.0-rc.1', '0.10.0', '0.60.0', '1.0.6', '10.6.0'])
    assert.equal(admit(view, { ...hello, version }), null, version);
});

test("admit() stops any other node that lacks the cluster's format", () => {
  const joining = { ...hello, id: 'n3', cluster: null, version: '0.6.0', entryFormat: 6 };
  for (const peer of [joining, { ...hello, entryFormat: 7 }])
    assert.match(admit({ ...view, leastFormat: 8 }, peer) ?? '', /^wrong-version: .*Update the/);
});
