import assert from 'node:assert/strict';
import { test } from 'node:test';

import { catalogOf } from '../catalog/contents.ts';
import type { SurvivingCatalog } from '../databases/surviving-data.ts';
import { changeTo } from './catalog-changes.ts';
import { factsAfter, factsInManifest } from './catalog-facts.ts';
import { catalogOrderOf, marksIn, nextMark } from './catalog-order.ts';
import { advance, emptyManifest, type Manifest } from './manifest.ts';

const cluster = 'c'.repeat(32);

interface Facts {
  readonly user?: string;
  readonly name?: string;
  readonly settings?: object;
  readonly version?: string;
}

/** Returns the node with other facts. */
function edited({ notes }: Pick<SurvivingCatalog, 'notes'>, facts: Facts): SurvivingCatalog {
  const { user = 'ann', name = 'shop', settings = {}, version = null } = facts;
  const catalog = catalogOf({
    databases: [{ id: 2, name, settings: JSON.stringify(settings) }],
    operations: [],
    users: [{ name: user, document: '{}' }],
    application_orders: [{ version }],
  });
  return { catalog, notes };
}

/** Does what a writer does, and returns the node afterwards. Each object has an earlier time. */
function upload(
  manifest: Manifest,
  node: SurvivingCatalog,
  how: 'whole' | 'failed' | 'by 0.7' = 'whole',
): SurvivingCatalog {
  const { catalog, notes } = node;
  const timeMs = manifest.timeMs - 1;
  const goal = { cluster, catalog, matched: null, start: null, timeMs, isOld: () => false };
  const groups = { names: new Map([[2, []]]), leftOut: new Set(), inherited: new Map() };
  const change = changeTo(manifest, { ...goal, ...groups });
  const step = { ...change, number: manifest.number + 1, timeMs, cluster, parts: [] };
  if (how === 'by 0.7') {
    const { appVersion: _, ...known } = step;
    advance(manifest, known);
    return node;
  }
  const before = factsInManifest(manifest, cluster);
  const hash = factsAfter(manifest, change, { cluster, before });
  const { mark, noted } = nextMark(marksIn(notes), manifest, hash);
  if (how === 'whole') advance(manifest, { ...step, mark });
  return { catalog, notes: { marks: JSON.stringify(noted) } };
}

function begin(facts: Facts = {}): { manifest: Manifest; node: SurvivingCatalog } {
  const manifest = emptyManifest();
  return { manifest, node: upload(manifest, edited({ notes: {} }, facts)) };
}

test('catalogOrderOf() finds the side that has changed a fact of any kind', () => {
  for (const facts of [{ user: 'bo' }, { name: 'b' }, { settings: { a: 1 } }, { version: '2' }]) {
    const { manifest, node } = begin();
    assert.equal(catalogOrderOf(manifest, node), 'same');
    assert.equal(catalogOrderOf(manifest, edited(node, facts)), 'node');
    const later = upload(manifest, edited(node, facts));
    assert.equal(catalogOrderOf(manifest, later), 'same');
    assert.equal(catalogOrderOf(manifest, node), 'archive');
    assert.equal(catalogOrderOf(manifest, edited(node, { user: 'cy' })), 'two pasts');
  }
});

test('catalogOrderOf() ignores the positions of sinks, and the order of keys', () => {
  const { manifest, node } = begin({ settings: { a: 1, sinks: { s: { position: '1' } } } });
  const moved = edited(node, { settings: { sinks: { s: { position: '2' } }, a: 1 } });
  assert.equal(catalogOrderOf(manifest, moved), 'same');
});

test('catalogOrderOf() prefers the node after failed uploads, and after lost objects', () => {
  const { manifest, node } = begin();
  const shortened = structuredClone(manifest);
  let later = node;
  for (const how of ['failed', 'whole'] as const)
    for (let at = 0; at < 20; at++) {
      later = upload(manifest, edited(later, { user: `${how}${at}` }), how);
      assert.equal(catalogOrderOf(how === 'failed' ? manifest : shortened, later), 'node');
    }
});

test('catalogOrderOf() prefers the archive to a node that has missed the mark of its facts', () => {
  const { manifest, node } = begin();
  const lagging = edited(node, { user: 'bo' });
  upload(manifest, edited(upload(manifest, lagging), {}));
  assert.equal(catalogOrderOf(manifest, lagging), 'archive');
});

test('catalogOrderOf() prefers the archive to a node that is far behind', () => {
  const { manifest, node } = begin();
  for (let at = 0, later = node; at < 100; at++)
    later = upload(manifest, edited(later, { user: `u${at}` }));
  assert.equal(catalogOrderOf(manifest, node), 'archive');
});

test('catalogOrderOf() sees two pasts if a node has gone back to earlier facts', () => {
  const { manifest, node } = begin();
  const second = upload(manifest, edited(node, { user: 'bo' }));
  const clone = upload(manifest, edited(second, { user: 'di' }), 'failed');
  upload(manifest, edited(second, { user: 'cy' }));
  assert.equal(catalogOrderOf(manifest, edited(second, {})), 'two pasts');
  assert.equal(catalogOrderOf(manifest, clone), 'two pasts');
});

test('catalogOrderOf() does not guess about release 0.7', () => {
  const { manifest, node } = begin();
  assert.equal(catalogOrderOf(manifest, edited({ notes: {} }, { user: 'bo' })), 'unknown');
  const later = upload(manifest, edited(node, { user: 'bo', version: '2' }), 'by 0.7');
  assert.equal(catalogOrderOf(manifest, later), 'same');
  assert.equal(catalogOrderOf(manifest, edited(later, { user: 'cy' })), 'unknown');
  assert.equal(catalogOrderOf(manifest, node), 'unknown');
});
