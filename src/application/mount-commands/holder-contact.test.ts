import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { Scope } from '../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { HolderContact } from './holder-contact.ts';

for (const holds of [true, false])
  test(`HolderContact doubts until a majority answers ${holds}`, async () => {
    using scope = new Scope({ clock: SYSTEM_CLOCK, logger: {} });
    let hasMajority = true;
    const stillHolds = (): Promise<boolean> =>
      hasMajority ? Promise.resolve(holds) : Promise.reject(new QuorliteError('no-leader', ''));
    const contact = new HolderContact({ hasMajority: () => hasMajority, stillHolds }, 1, scope);
    assert.equal(contact.check(), null);
    hasMajority = false;
    const doubt = contact.check();
    hasMajority = true;
    assert.notEqual(contact.check(), null);
    const [outcome] = await Promise.allSettled([doubt]);
    assert.equal(outcome.status, holds ? 'fulfilled' : 'rejected');
    assert.equal(contact.check(), holds ? null : doubt);
  });
