import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { claim } from './application-transitions.ts';
import { holdsMetadata, resign, skipTenure, TENURE_TABLES, vacate } from './tenures.ts';
import { create, schemaOf, UPGRADE } from './transitions.ts';
import { claimVolumes, passVolume } from './volume-tenures.ts';

const START = {
  orders: { revision: 0, isStopped: false, target: null, version: null },
  version: null,
};

const claimAll = (seen, node) => claimVolumes(new Map(Object.entries(seen)), node);
const claimVolume = (volume, node, seen) => claimAll({ [volume]: seen }, node);

function openCatalog(t) {
  const db = new DatabaseSync(':memory:');
  t.after(() => db.close());
  const run = (changes) => changes.map(([sql, ...values]) => db.prepare(sql).all(...values)).at(-1);
  const add = (volume) => {
    const settings = { volume, attached: {} };
    run(create(`quorlite-volume-${volume}`, [], { like: null, settings, site: null }));
  };
  const rows = () => run([['SELECT volume, term, node FROM volume_terms']]).map(Object.values);
  run([...schemaOf('{}'), ...UPGRADE, ...TENURE_TABLES]);
  add('shop');
  return { db, run, add, rows };
}

test('the late changes of a term leave the next one alone', (t) => {
  const { run, rows } = openCatalog(t);
  const first = { subject: 'shop', number: 1 };
  run([...claimVolume('shop', 'a', 0), ...claimVolume('shop', 'a', 1)]);
  run([
    ...claimVolume('shop', 'b', 1),
    ...resign(first, 'a'),
    ...vacate(first),
    ...skipTenure(first),
  ]);
  assert.deepEqual(rows(), [['shop', 2, 'a']]);
});

test('claimVolumes() counts on from the terms of release 0.5 and of dropped volumes', (t) => {
  const { db, run, add, rows } = openCatalog(t);
  db.exec('UPDATE active_copy SET term = 7');
  run(claimVolume('shop', 'a', 0));
  db.exec("DELETE FROM databases WHERE name = 'quorlite-volume-shop'");
  assert.deepEqual(run(claimVolume('shop', 'a', 8)), []);
  add('wiki');
  run(claimVolume('wiki', 'b', 0));
  assert.deepEqual(rows(), [['wiki', 9, 'b']]);
});

test('passVolume() does nothing if a holder or the application has come first', (t) => {
  const { db, run, rows } = openCatalog(t);
  run(claimVolume('shop', 'a', 0));
  assert.deepEqual(run(passVolume('shop', 'run')), []);
  run([...resign({ subject: 'shop', number: 1 }, 'a'), ...claim(0, 'b', START)]);
  assert.deepEqual(run(passVolume('shop', 'run')), []);
  db.exec('UPDATE application_orders SET stopped = 1');
  assert.equal(run(passVolume('shop', 'run')).length, 1);
  assert.deepEqual(run(claimVolume('shop', 'a', 3)), []);
  assert.equal(run(claim(2, 'c', START))[0].term, 4);
  assert.deepEqual(rows(), []);
});

test('claimVolumes() takes all volumes or none, and vacate() frees them together', (t) => {
  const { run, add, rows } = openCatalog(t);
  add('wiki');
  run(claimVolume('wiki', 'a', 0));
  assert.deepEqual(run(claimAll({ shop: 0, wiki: 0 }, 'b')), []);
  assert.deepEqual(run(claimAll({ shop: 0, missing: 0 }, 'b')), []);
  assert.deepEqual(rows().map(String), ['wiki,1,a']);
  run(claimAll({ wiki: 1, shop: 0 }, 'b'));
  assert.deepEqual(rows().map(String), ['shop,2,b', 'wiki,2,b']);
  run(vacate({ subject: 'shop', number: 2 }));
  assert.deepEqual(rows().map(String), ['shop,2,', 'wiki,2,']);
});

test('holdsMetadata() is false for a taken volume, while another still has the tenure', (t) => {
  const { run, add } = openCatalog(t);
  const holds = (volume) => {
    const [{ id }] = run([
      ['SELECT id FROM databases WHERE name = ?', `quorlite-volume-${volume}`],
    ]);
    return run([[`SELECT 1 WHERE ${holdsMetadata({ tenure: 1, metadata: id })}`]]).length > 0;
  };
  add('wiki');
  run([...claimAll({ shop: 0, wiki: 0 }, 'a'), ...claimVolume('shop', 'b', 1)]);
  assert.deepEqual([holds('shop'), holds('wiki')], [false, true]);
});
