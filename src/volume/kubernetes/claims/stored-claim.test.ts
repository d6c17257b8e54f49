import assert from 'node:assert/strict';
import { test } from 'node:test';

import { annotated, bound, pending, persistent, storageClass, volume } from './claims.suite.ts';
import { firstStoredClaim, outdatedSettingsOf } from './stored-claim.ts';

/** A stored claim of format 7. Catalogs and archives have such texts, so this must never change. */
const GOLDEN =
  '{"namespace":"shop","name":"data","uid":"one","createdAt":"2026-01-02T00:00:00Z",' +
  '"isEphemeral":false,"persistentVolume":"pvc-one","storageClass":"quorlite",' +
  '"accessModes":["ReadWriteOnce"],"reclaimPolicy":"Delete","capacityBytes":1073741824,' +
  '"isReadOnly":false,"mountOptions":[],"annotated":["cache"],"state":"unused"}';

test('a stored claim has the bytes of format 7 in each state', () => {
  const settings = { cache: ['tmp'] };
  const claim = firstStoredClaim(pending(), storageClass({ reclaimPolicy: 'Delete' }), settings);
  assert.equal(JSON.stringify(claim), GOLDEN);
  const seen = { ...volume(settings), claim };
  const used = outdatedSettingsOf(seen, persistent(), {
    claim: bound(annotated('cache', 'tmp')),
    storageClass: null,
  });
  assert.equal(JSON.stringify(used.claim), GOLDEN.replace('unused', 'used'));
  const released = outdatedSettingsOf(seen, persistent({ spec: { claimRef: null } }), {
    claim: null,
    storageClass: null,
  });
  assert.equal(JSON.stringify(released.claim), GOLDEN.replace('unused', 'released'));
});
