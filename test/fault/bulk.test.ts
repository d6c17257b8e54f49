// Tier: long

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';

import { ELECTION_MS, FaultCluster } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { Network, NETWORK_NEEDS } from './network.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';

/**
 * At this link speed, one write takes several election timeouts, so a heartbeat queued behind it
 * would arrive too late. The CPUs stay mostly idle, so the link is the only bottleneck.
 */
const MEGABITS = 2.5;
const BLOB_BYTES = 4 * 1024 * 1024;

isolatedTest({
  file: import.meta.filename,
  name: 'R18: bulk data on a slow link does not delay heartbeats enough to cause an election',
  own: 'network',
  needs: `${NETWORK_NEEDS}; tc qdisc add dev v0 root tbf rate 12mbit burst 64kb latency 100ms`,
  scenario: async () => {
    const network = new Network(3);
    await using cluster = await FaultCluster.start((directory) => network.specs(directory));
    const before = await cluster.leader();
    const url = cluster.url(before.at);
    const made = await write(url, ['CREATE TABLE bulk (id INTEGER PRIMARY KEY, bytes TEXT)']);
    assert.ok(isAcknowledged(made), made.text);
    for (const at of cluster.others(before.at)) network.slow(at, MEGABITS);
    // Use random data, which compresses poorly.
    const text = randomBytes((BLOB_BYTES * 3) / 4).toString('base64');
    const startedMs = performance.now();
    const answer = await write(url, [`INSERT INTO bulk VALUES (1, '${text}')`], 60_000);
    assert.ok(isAcknowledged(answer), answer.text);
    const tookMs = performance.now() - startedMs;
    assert.ok(tookMs > 3 * ELECTION_MS, `the link was not slow: the write took ${tookMs} ms`);
    assert.deepEqual(await cluster.leader(), before);
    const found = await read(url, 'linearizable', 'SELECT count(*) FROM bulk');
    assert.equal(numberIn(found), 1, found.text);
  },
});
