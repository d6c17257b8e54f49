import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { openTestJournal, TestClock, testDisk } from './harness.suite.ts';

test('the journal retries background work that fails for lack of file descriptors', () => {
  const cause = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  for (const failing of ['open', 'remove', 'sync-directory']) {
    const clock = new TestClock();
    const disk = testDisk(clock);
    openTestJournal(disk, clock).journal.close();
    // When reopened, the journal deletes its first segment file and creates a spare one. Start
    // injecting faults when that deletion is attempted.
    let hasStarted = false;
    disk.fault = ({ operation }) => {
      hasStarted ||= operation === 'remove';
      if (hasStarted && operation === failing) throw new QuorliteError('disk', failing, { cause });
      return null;
    };
    const { journal, fatal, space } = openTestJournal(disk, clock);
    clock.advance(2500);
    disk.fault = null;
    clock.advance(1000);
    assert.deepEqual([fatal, space, journal.status().spares], [[], [], 1]);
    disk.crash(() => true);
    assert.deepEqual(disk.list('/data/journal'), ['0000000000000002.seg', '0000000000000003.seg']);
  }
});
