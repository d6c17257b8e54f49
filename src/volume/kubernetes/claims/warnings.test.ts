import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  annotated,
  bound,
  clone,
  dropped,
  factsOf,
  pending,
  persistent,
  RESERVED,
  sized,
  storageClass,
  volume,
} from './claims.suite.ts';
import { nextSteps } from './next-steps.ts';
import { remindersOfClaim, warningsOfClaim } from './warnings.ts';

const SOURCE = [bound(), persistent(), volume()];
const PREBOUND = { metadata: { uid: 'two', annotations: null }, spec: { volumeName: 'pvc-one' } };
const REBIND = '{"spec":{"claimRef":{"namespace":"shop","name":"new","uid":null}}}';
const UNDO =
  'Its data is kept until 2026-01-04T00:00:00Z, unless the disks run short. To bring it back, ' +
  'run: quorlite volume undrop shop.data.one';
const ELSEWHERE = { metadata: { namespace: 'other' } };

/** The objects, by a part of their warning. */
const CASES: Record<string, readonly object[]> = {
  'ReadWriteMany is not': [pending({ spec: { accessModes: ['ReadWriteOnce', 'ReadWriteMany'] } })],
  'ReadOnlyMany is not': [
    pending({ spec: { accessModes: ['ReadOnlyMany'] } }),
    persistent(RESERVED),
    volume(),
  ],
  'Block is not': [pending({ spec: { volumeMode: 'Block' } })],
  'VolumeAttributesClass is not': [pending({ spec: { volumeAttributesClassName: 'gold' } })],
  'without the selector': [pending({ spec: { selector: {} } })],
  'less than 8Pi': [bound(sized('9Pi')), persistent(), volume()],
  'Set storageClassName': [pending({ spec: { storageClassName: 'gone' } })],
  '"copies" is unknown': [pending(), storageClass({ parameters: { copies: '2' } })],
  'without mountOptions': [pending(), storageClass({ mountOptions: ['sync'] })],
  'without allowedTopologies': [pending(), storageClass({ allowedTopologies: [{}] })],
  'csi.quorlite/cash. A claim can have only': [pending(annotated('cash', 'tmp'))],
  'a path within the volume': [pending(annotated('exclude', '../x'))],
  'at most 100 patterns': [pending(annotated('cache', 'x,'.repeat(101)))],
  'as numbers': [pending(annotated('owner', 'git'))],
  'needs a dataSource': [pending(annotated('clone-at', '14'))],
  'VolumeSnapshot is not': [
    ...SOURCE,
    clone({ spec: { dataSourceRef: { kind: 'VolumeSnapshot' } } }),
  ],
  'cannot cross namespaces': [
    ...SOURCE,
    clone(ELSEWHERE, { spec: { dataSourceRef: { namespace: 'shop' } } }),
  ],
  'no bound claim of quorlite in this namespace': [
    ...SOURCE,
    bound(ELSEWHERE, { metadata: { uid: 'three' } }),
    clone(ELSEWHERE),
  ],
  'with at least 1Gi': [...SOURCE, clone(sized('1G'))],
  'from the archive': [bound(), persistent()],
  [UNDO]: [bound(), persistent(), dropped()],
  [`pvc-one had the volume shop.data.one. It was dropped at 2026-01-03T00:00:00Z. ${UNDO}`]: [
    pending(PREBOUND),
    dropped(),
  ],
  [`${UNDO}. Then run: kubectl patch pv pvc-one -p '${REBIND}'`]: [
    pending(PREBOUND, { metadata: { name: 'new' } }),
    dropped(),
  ],
  'Check the volumeHandle': [persistent(RESERVED, { metadata: { annotations: null } })],
  '--mode attach': [persistent(), volume({ kind: 'application', claim: null })],
  'volumeAttributes have no effect': [
    persistent({ spec: { csi: { volumeAttributes: { a: 'b' } } } }),
    volume(),
  ],
  'pvc-one and other have the same': [...SOURCE, persistent({ metadata: { name: 'other' } })],
  'kubectl patch pv pvc-one': [
    bound({ metadata: { uid: 'two' }, status: { phase: 'Lost' } }),
    persistent({ status: { phase: 'Released' } }),
    volume(),
  ],
  'kubectl delete pv pvc-one': [
    bound({ spec: { volumeName: 'new' } }),
    persistent(RESERVED),
    volume(),
  ],
};

for (const [text, objects] of Object.entries(CASES))
  test(`warningsOfClaim() says "${text}", and no step is due`, () => {
    const all = factsOf(objects);
    const [message, ...others] = new Set(all.flatMap(warningsOfClaim).map((one) => one.message));
    assert.ok(message?.includes(text), String(message));
    assert.deepEqual(others, []);
    for (const facts of all) assert.deepEqual(nextSteps(facts), new Map());
  });

test('warningsOfClaim() is silent about sound claims', () => {
  assert.deepEqual(factsOf([...SOURCE, clone()]).flatMap(warningsOfClaim), []);
});

test('remindersOfClaim() names the latest dropped volumes of a claim with the same name', () => {
  const volumesIn = (...objects: object[]) =>
    factsOf(objects)
      .flatMap(remindersOfClaim)
      .map(({ message }) => /kept until 2026-01-04T.*volume undrop (\S+)$/.exec(message)?.[1]);
  const earlier = (name: string, claim: object = {}) =>
    dropped({ volume: name, claim: { persistentVolume: name, ...claim } });
  assert.deepEqual(volumesIn(pending(), earlier('a')), ['a']);
  assert.deepEqual(
    volumesIn(...SOURCE, ...['a', 'a', 'b', 'c', 'd'].map((name) => earlier(name))),
    ['a', 'b', 'c'],
  );
  assert.deepEqual(volumesIn(...SOURCE, earlier('shop.data.one')), []);
  assert.deepEqual(volumesIn(...SOURCE, earlier('a', { namespace: 'other' })), []);
  assert.deepEqual(volumesIn(...SOURCE, earlier('a', { isEphemeral: true })), []);
  assert.deepEqual(factsOf([...SOURCE, earlier('a')]).flatMap(warningsOfClaim), []);
});
