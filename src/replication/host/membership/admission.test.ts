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
  version: '0.3.0',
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

test('admit() tells a node of release 0.2 what to do, without making it stop', () => {
  const old = { ...hello, version: '0.2.0', entryFormat: 2 };
  assert.match(
    admit(view, old) ?? '',
    /^unavailable: Node n2 runs quorlite 0.2.0.* Stop all nodes/,
  );
  assert.match(admit({ ...view, leastFormat: 3 }, old) ?? '', /^wrong-version: .*Update the node/);
});
