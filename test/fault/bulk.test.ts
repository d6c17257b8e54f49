import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';

import { FaultCluster } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { Network, NETWORK_NEEDS } from './network.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';

const ELECTION_MS = 1000;
/**
 * At this link speed, one write takes several election timeouts, so a heartbeat queued behind it
 * would arrive too late. The CPUs stay mostly idle, so the link is the only bottleneck.
 */
const MEGABITS = 7;
const BLOB_BYTES = 4 * 1024 * 1024;
const WRITES = 2;

isolatedTest({
  file: import.meta.filename,
  name: 'R18: bulk data on a slow link does not delay heartbeats enough to cause an election',
  own: 'network',
  needs: `${NETWORK_NEEDS}; tc qdisc add dev v0 root tbf rate 12mbit burst 64kb latency 100ms`,
  scenario: async () => {
    const network = new Network(3);
    const quick = ['--election-timeout', `${ELECTION_MS}ms`, '--heartbeat', '60ms'];
    await using cluster = await FaultCluster.start((directory) => network.specs(directory, quick));
    const before = await cluster.leader();
    const url = cluster.url(before.at);
    const made = await write(url, ['CREATE TABLE bulk (id INTEGER PRIMARY KEY, bytes TEXT)']);
    assert.ok(isAcknowledged(made), made.text);
    for (const at of cluster.others(before.at)) network.slow(at, MEGABITS);
    // Use random data, which compresses poorly.
    const text = randomBytes((BLOB_BYTES * 3) / 4).toString('base64');
    const startedMs = performance.now();
    for (let id = 0; id < WRITES; id++) {
      const answer = await write(url, [`INSERT INTO bulk VALUES (${id}, '${text}')`], 30_000);
      assert.ok(isAcknowledged(answer), answer.text);
    }
    const eachMs = (performance.now() - startedMs) / WRITES;
    assert.ok(eachMs > 3 * ELECTION_MS, `the link was not slow: a write took ${eachMs} ms`);
    assert.deepEqual(await cluster.leader(), before);
    const found = await read(url, 'linearizable', 'SELECT count(*) FROM bulk');
    assert.equal(numberIn(found), WRITES, found.text);
  },
});
