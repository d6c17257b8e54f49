// Tier: long

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { processTests, sh } from '../volume/volume-test.ts';
import { archiveOf, assertEqualNodes, stop } from './0.4/setup.ts';
import { killMachines } from './0.5/machines.ts';
import * as nodes from './0.6/nodes.ts';
import { PREVIOUS } from './releases.ts';
import { Site } from './site.ts';

const { DATA_NODES, WITNESS, describeExport, describeVolume } = nodes;

const test = processTests(import.meta.filename, 'sqlite3 -version; getfattr --version');

const WRITES = `
  head -c 200K /dev/urandom >> large
  sqlite3 app.db 'CREATE TABLE IF NOT EXISTS t (x); INSERT INTO t VALUES (random())'`;

test(`an attached volume changes its holder while ${PREVIOUS.version} is upgraded`, async () => {
  const old = await checkout(PREVIOUS.commit);
  await using site = await Site.create();
  await using _ = { [Symbol.asyncDispose]: () => killMachines(site) };
  mkdirSync(site.path('archive'));
  nodes.setVariables(site);
  const oldNodes = new Map(
    [...DATA_NODES, WITNESS].map((n) => [n, nodes.startMember(site, n, old)]),
  );
  await site.ready(...oldNodes.keys());
  await site.eventually(() => nodes.volumeCommand(site, 'create shop'));

  let folder = await nodes.mount(site, 'shop', 1);
  await sh(folder, WRITES);
  // Each holder is stopped for its upgrade. The other node writes while it is away, and afterwards.
  for (const [holder, next] of [
    [1, 2],
    [2, 1],
  ] as const) {
    const written = await describeVolume(folder);
    await assertEqualCopies(site);
    await stop(must(oldNodes.get(holder), () => `No node ${holder}`));
    folder = await nodes.mount(site, 'shop', next);
    assert.deepEqual(await describeVolume(folder), written);
    await sh(folder, WRITES);
    nodes.startMember(site, holder, ROOT);
    await site.ready(holder);
    await sh(folder, WRITES);
  }
  await stop(must(oldNodes.get(WITNESS), () => 'No witness'));
  nodes.startMember(site, WITNESS, ROOT);
  await site.ready(WITNESS);
  await sh(folder, WRITES);

  await assertEqualCopies(site);
  const entries = await describeVolume(folder);
  await site.eventually(async () =>
    assert.deepEqual(await describeExport(site, 'shop', '--from', archiveOf(site)), entries),
  );
});

async function assertEqualCopies(site: Site): Promise<void> {
  for (const name of ['quorlite-volume-shop', 'shop.app'])
    await assertEqualNodes(site, name, DATA_NODES);
}
