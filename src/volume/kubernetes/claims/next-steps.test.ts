import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkVolumeName } from '../../service/manage/settings.ts';
import {
  annotated,
  bound,
  clone,
  factsOf,
  pending,
  persistent,
  RESERVED,
  sized,
  volume,
} from './claims.suite.ts';
import { nextSteps } from './next-steps.ts';
import { volumeNameOf } from './stored-claim.ts';

const UNUSED = { claim: { state: 'unused' } };
const RELEASED = { status: { phase: 'Released' } };
const MARKED = annotated('retained', 'true');
const UNMARKED_RETAIN = { spec: { persistentVolumeReclaimPolicy: 'Retain' } };
const RETAIN = { ...MARKED, ...UNMARKED_RETAIN };
const RETAINED = { claim: { reclaimPolicy: 'Retain' } };
const PASSED_ON = { claim: { name: 'new', uid: 'two', createdAt: '2026-01-03T00:00:00Z' } };
const RETAIN_AGAIN = /^retain persistent/;
const DELETED = { metadata: { deletionTimestamp: '2026-01-03T00:00:00Z' } };
const AGAIN = { metadata: { uid: 'two' } };
const GROWN = { maxBytes: 2 ** 31, claim: { capacityBytes: 2 ** 31 } };
const LARGER = { spec: { capacity: { storage: '2Gi' } } };
const OLDER = { volume: 'old', id: 9, claim: { createdAt: '2026-01-01T00:00:00Z' } };
const CACHED = { cache: ['tmp'], claim: { annotated: ['cache'] } };
const LET_GO = /^patch persistent .*"finalizers":\[\]/;
const RESERVE = /^create persistent .*"name":"data"\}.*"shop.data.one"/;
const KEEP_RELEASED = /^create persistent .*"uid":"one".*"Retain"/;

function ownedBy(name: string): object {
  return { metadata: { name: 'web-0-data', ownerReferences: [{ kind: 'Pod', name }] } };
}

/** Each case has its objects, and then the steps that are due. */
const CASES: Record<string, [readonly object[], ...RegExp[]]> = {
  'rests when all agrees': [[bound(), persistent(), volume()]],
  'creates an unused volume': [
    [pending()],
    /^create volume .*"shop.data.one","bytes":1073741824,"source":null.*"unused"/,
  ],
  'rounds a tiny size up': [[pending(sized('1k'))], /"bytes":1048576/],
  'waits for the first consumer': [[pending({ metadata: { annotations: null } })]],
  'creates nothing for a deleted claim': [[pending(DELETED)]],
  'notes an ephemeral claim': [[pending(ownedBy('web-0'))], /"isEphemeral":true/],
  'takes no other claim of a pod as ephemeral': [[pending(ownedBy('data'))], /"isEphemeral":false/],
  'repeats an interrupted creation': [
    [pending(), volume(UNUSED, { state: 'unfinished' })],
    /^create volume/,
  ],
  'offers a new volume to its own claim': [
    [pending(), volume(UNUSED)],
    /^create persistent .*"uid":"one"/,
  ],
  'discards an unused volume without a claim': [[volume(UNUSED)], /^drop volume/],
  'clones a moment': [
    [bound(), persistent(), volume(), clone(annotated('clone-at', '14'))],
    /"source":\{"volume":"shop.data.one","at":"14"/,
  ],
  'raises the limit first': [
    [bound(sized('2Gi')), persistent(), volume()],
    /^change volume \{"maxBytes":2147483648/,
  ],
  'then raises the capacity': [
    [bound(sized('2Gi')), persistent(), volume(GROWN)],
    /^patch persistent .*"2Gi"/,
  ],
  'then reports the growth': [
    [bound(sized('2Gi')), persistent(LARGER), volume(GROWN)],
    /^report growth/,
  ],
  'keeps the limit when etcd goes back': [
    [bound(), persistent(), volume(GROWN)],
    /^change volume \{"claim"/,
  ],
  'applies annotations': [
    [bound(annotated('cache', 'a, b\n./c\n'), annotated('owner', '1:2')), persistent(), volume()],
    /"owner":\{"uid":1,"gid":2\},"cache":\["a","b","c"\]/,
  ],
  'resets the setting of a removed annotation': [
    [bound(), persistent(), volume(CACHED)],
    /"cache":\[\]/,
  ],
  'keeps the settings beside a bad annotation': [
    [bound(annotated('cash', 'tmp')), persistent(), volume(CACHED)],
  ],
  'keeps a setting from a command': [[bound(), persistent(), volume({ cache: ['tmp'] })]],
  'rests with a pattern in both lists': [
    [
      bound(annotated('cache', 'tmp'), annotated('exclude', 'tmp')),
      persistent(),
      volume(CACHED, { claim: { annotated: ['cache', 'exclude'] } }),
    ],
  ],
  'drops a released volume': [[persistent(RELEASED), volume()], /^drop volume/],
  'also if its PersistentVolume was deleted first': [
    [persistent(RELEASED, DELETED), volume()],
    /^drop volume/,
  ],
  'gives a drop its undo': [[persistent(RELEASED), volume(UNUSED)], /^change volume .*"used"/],
  'then removes the finalizer': [[persistent(RELEASED)], LET_GO],
  'then deletes the PersistentVolume': [
    [persistent(RELEASED, { metadata: { finalizers: null } })],
    /^delete persistent/,
  ],
  'gives a claim that is made again a new volume': [
    [pending(AGAIN), persistent(RELEASED), volume()],
    /^drop volume/,
    /^create volume .*shop.data.two/,
  ],
  'drops no undone volume': [[pending(AGAIN), persistent(RELEASED), volume({ id: 8 })], LET_GO],
  'drops no volume whose claim took another': [
    [bound({ spec: { volumeName: 'other' } }), persistent(RELEASED), volume()],
    LET_GO,
  ],
  'drops no volume that is being bound anew': [[persistent(RESERVED, RELEASED), volume()]],
  'drops no volume with two PersistentVolumes': [
    [persistent(RELEASED), persistent({ metadata: { name: 'other' } }), volume()],
  ],
  'lets either of the two be deleted': [
    [persistent(), persistent({ metadata: { name: 'other' } }, RELEASED, DELETED), volume()],
    LET_GO,
  ],
  'follows a restore': [[bound(), persistent(), volume({ id: 8 })], /volume-id":"8"/],
  'gives a late PersistentVolume no new id': [
    [persistent({ status: { phase: 'Pending' } }), volume({ id: 8 })],
  ],
  'retains a volume': [[persistent(RELEASED, RETAIN), volume()], /^change volume .*"released"/],
  'marks a PersistentVolume before it stores Retain': [
    [bound(), persistent(UNMARKED_RETAIN), volume()],
    /^patch persistent .*retained":"true"/,
  ],
  'keeps Retain when etcd goes back': [[bound(), persistent(), volume(RETAINED)], RETAIN_AGAIN],
  'also if the claim is gone at once': [[persistent(RELEASED), volume(RETAINED)], RETAIN_AGAIN],
  'also with its PersistentVolume': [
    [persistent(RELEASED, DELETED), volume(RETAINED)],
    RETAIN_AGAIN,
  ],
  'retains the volume of a later claim': [[bound(), persistent(), volume(PASSED_ON)], RETAIN_AGAIN],
  'also if the old claim is gone at once': [
    [persistent(RELEASED), volume(PASSED_ON)],
    RETAIN_AGAIN,
  ],
  'lets a volume pass to a later claim': [
    [bound(), persistent(), volume(PASSED_ON, { claim: OLDER.claim })],
    /^change volume .*"name":"data"/,
  ],
  'accepts a change from Retain to Delete': [
    [persistent(RELEASED, MARKED), volume(RETAINED)],
    /^change volume .*"Delete"/,
  ],
  'then drops a released volume': [[persistent(RELEASED, MARKED), volume()], /^drop volume/],
  'or removes the mark of a bound one': [
    [bound(), persistent(MARKED), volume()],
    /^patch persistent .*retained":null/,
  ],
  'forgets the claim of a deleted PersistentVolume': [
    [persistent(RESERVED, DELETED), volume()],
    /"claim":null/,
  ],
  'then lets that go': [[persistent(RESERVED, DELETED), volume({ claim: null })], LET_GO],
  'keeps a deleted PersistentVolume that is bound': [[bound(), persistent(DELETED), volume()]],
  'reserves a volume': [[volume()], RESERVE],
  'gives the claim no new one meanwhile': [[pending(AGAIN), volume()], RESERVE],
  'leaves the binding to Kubernetes': [[pending(AGAIN), persistent(RESERVED), volume()]],
  'reserves the volume of the latest claim': [[volume(OLDER), volume()], RESERVE],
  'makes no second reservation': [[volume(OLDER), volume(), persistent(RESERVED)]],
  'also while the first is half bound': [[pending(), volume(OLDER), volume(), persistent()]],
  'stores mount options': [
    [bound(), persistent({ spec: { mountOptions: ['ro'] } }), volume()],
    /^change volume .*"mountOptions":\["ro"\]/,
  ],
  'brings them back': [[volume({ claim: { mountOptions: ['ro'] } })], /"mountOptions":\["ro"\]/],
  'reserves no retained volume': [[volume({ claim: { state: 'released' } })], KEEP_RELEASED],
  'reserves no ephemeral volume': [[volume({ claim: { isEphemeral: true } })], KEEP_RELEASED],
  'fits a reservation to a larger claim': [
    [pending(AGAIN, sized('2Gi')), persistent(RESERVED), volume()],
    /^patch .*"2Gi"/,
  ],
  'fits it to another access mode': [
    [
      pending(AGAIN, { spec: { accessModes: ['ReadWriteOncePod'] } }),
      persistent(RESERVED),
      volume(),
    ],
    /^patch .*OncePod/,
  ],
  'binds a claim from a backup': [
    [bound(AGAIN), persistent(RESERVED), volume()],
    /^patch .*"uid":"two"/,
  ],
  'ends the reservation of a dropped volume': [[persistent(RESERVED)], LET_GO],
  'makes no empty volume for a missing one': [[bound(), persistent()]],
  'adopts a static volume, and adds no limit': [
    [bound(), persistent(), { ...volume({ claim: null }), maxBytes: null }],
    /^change volume \{"claim":\{/,
  ],
  'adds the node affinity': [
    [bound(), persistent({ spec: { nodeAffinity: null } }), volume()],
    /csi.quorlite\/ready/,
  ],
};

for (const [name, [objects, ...expected]] of Object.entries(CASES))
  test(`nextSteps() ${name}`, () => {
    const steps = factsOf(objects).flatMap((facts) => [...nextSteps(facts).values()]);
    // The last field of a step is what it writes.
    const texts = steps.map((step) => `${step.kind} ${JSON.stringify(Object.values(step).at(-1))}`);
    assert.equal(texts.length, expected.length, texts.join('\n'));
    expected.forEach((pattern, index) => assert.match(String(texts[index]), pattern));
  });

test('nextSteps() does nothing while the archive is being restored', () => {
  for (const [objects] of Object.values(CASES))
    for (const facts of factsOf(objects, false)) assert.equal(nextSteps(facts).size, 0);
});

test('a claimRef without a namespace or a name means no claim', () => {
  for (const claimRef of [{ namespace: null }, { name: null }]) {
    const released = volume({ claim: { state: 'released' } });
    const all = factsOf([persistent(RESERVED, { spec: { claimRef } }), released]);
    assert.deepEqual(
      all.map((facts) => [facts.key, nextSteps(facts).size]),
      [[null, 0]],
    );
  }
});

test('volumeNameOf() gives a valid name to any claim', () => {
  for (const [namespace, name, expected] of [
    ['shop', 'data', 'shop.data'],
    ['quorlite-system', 'data', 'quorlite_system.data'],
    ['n'.repeat(63), 'data', `${'n'.repeat(34)}.data`],
    ['n'.repeat(63), `${'c'.repeat(251)}-0`, `${'n'.repeat(19)}.${'c'.repeat(17)}-0`],
  ]) {
    const found = volumeNameOf(pending({ metadata: { namespace, name, uid: '71af09c2-1234' } }));
    assert.equal(found, `${expected}.71af09c2`);
    checkVolumeName(found);
  }
});
