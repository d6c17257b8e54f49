// Tier: long

import assert from 'node:assert/strict';

import { isolatedTest } from './isolated.ts';
import { SmallDisk } from './small-disk.ts';
import { ask } from './sql.ts';
import { awaitText, quorlite, repeat, startWithWitness } from './witness-cluster.ts';

isolatedTest({
  file: import.meta.filename,
  name: 'a witness without room is an error, and the advice after the loss saves all that is left',
  own: 'mounts',
  needs: 'mount -t tmpfs -o size=1m tmpfs /tmp',
  scenario: async () => {
    await using cluster = await startWithWitness();
    const [active = '', standby = ''] = cluster.urls;
    await cluster.kill(2);
    using _disk = new SmallDisk(cluster.node(2).spec.directory, 250);
    await cluster.restart(2);
    assert.match(await quorlite(`database create shop --url ${active}`), /^0/);
    for (const name of ['main', 'shop'])
      await repeat(
        active,
        `execute?db=${name}`,
        'CREATE TABLE IF NOT EXISTS t (id PRIMARY KEY, v)',
      );
    await cluster.ready();
    await awaitText(`${active}/redundancy`, /^(?!.*"tolerates":0)\{"state":"healthy"/);
    assert.match(await quorlite(`status ${active}`), /^0.*survives the loss of any one node/s);

    await cluster.kill(1);
    for (let id = 0; id < 12; id++)
      await repeat(active, 'execute?db=main', `REPLACE INTO t VALUES (${id}, randomblob(500000))`);
    await repeat(active, 'execute?db=shop', "REPLACE INTO t VALUES (1, 'late')");
    await awaitText(`${active}/metrics`, /^quorlite_redundancy_databases\{state="at-risk"\} 1$/m);
    const risk = /^1.*AT RISK.*loss of n1 would destroy.*main\n.*add disk space on n3/s;
    assert.match(await quorlite(`status ${active}`), risk);

    await cluster.kill(0);
    const recover = `recover --yes --data ${cluster.node(1).spec.directory}`;
    assert.match(await quorlite(recover), /^1.*can still give it writes of .*shop. Start this/s);
    cluster.node(1).start();
    assert.deepEqual(await repeat(standby, 'query?db=shop', 'SELECT v FROM t'), ['late']);
    assert.match(await quorlite(`status ${standby}`), /^1.*UNAVAILABLE.*quorlite recover/s);
    const removal = await quorlite(`cluster remove n1 --yes --url ${standby}`);
    assert.match(removal, /^1.*could not end.*main.*quorlite recover/s);

    await cluster.kill(1);
    assert.match(await quorlite(recover), /^0.*lacks writes of main. They are GIVEN UP/s);
    await cluster.restart(1);
    assert.equal(await ask(standby, 'query?db=shop', 'SELECT v FROM t'), 'late');
    assert.equal(await ask(standby, 'query?db=main', 'SELECT count(*) FROM t'), 0);
  },
});
