import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../base/pure/errors.ts';
import { describeFailure, withNodeRemedy } from './failure.ts';

test('describeFailure() returns one line', () => {
  assert.equal(describeFailure(new Error('Cannot go:\n  no way')), 'Cannot go: no way');
  assert.equal(describeFailure('gone'), 'gone');
});

test('describeFailure() adds no advice for a full disk, since a command has its own', () => {
  const text = 'Cannot recover this node: 70 MiB of free disk space is needed. Free some space';
  assert.equal(describeFailure(new QuorliteError('disk-full', text)), text);
});

test('withNodeRemedy() says what to do about a full disk', () => {
  assert.equal(
    describeFailure(
      withNodeRemedy(new QuorliteError('disk-full', 'Cannot write 7: no space is left')),
    ),
    'Cannot write 7: no space is left. Free some space and start again; ' +
      'no acknowledged writes were lost',
  );
});
