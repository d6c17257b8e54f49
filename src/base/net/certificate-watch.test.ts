import assert from 'node:assert/strict';
import { test } from 'node:test';

import { recordingLogger } from '../pure/logger.suite.ts';
import { silentLogger } from '../pure/logger.ts';
import { problemsOf, withProblems } from '../pure/problems/list.ts';
import { mockIntervals } from '../system/mock-timers.suite.ts';
import { SYSTEM_CLOCK } from '../system/system.ts';
import { CertificateWatch } from './certificate-watch.ts';
import { Authority, CertificateFolder, daysFromNow } from './certificates.suite.ts';
import { CredentialStore } from './tls-credentials.ts';

test("CertificateWatch logs the end of the node's own CA once, and again when it passes", (t) => {
  using folder = new CertificateFolder();
  mockIntervals(t);
  const authority = new Authority('ends in a day');
  const issued = authority.issue({ commonName: 'n', to: daysFromNow(100) });
  const other = new Authority('other').issue({ commonName: 'other', to: daysFromNow(900) });
  const files = {
    ...folder.pair('n', issued),
    ca: folder.write('ca', other.cert + authority.cert),
  };
  const lines: string[] = [];
  t.mock.timers.tick(86_400_000 - 45_000);
  const logger = withProblems(recordingLogger(lines), SYSTEM_CLOCK);
  const watch = new CertificateWatch(logger);
  for (const port of ['peer', 'http']) watch.add(port, new CredentialStore(files, silentLogger));
  watch.start();
  for (let step = 0; step < 9; step++) {
    t.mock.timers.tick(10_000);
    problemsOf(logger).refresh();
  }
  watch.stop();
  const alarms = lines.filter((line) => !line.startsWith('info'));
  assert.match(alarms.join('\n'), /^warn .*expires soon.*\/ca.*\nerror .*has expired.*\/ca.*$/);
});
