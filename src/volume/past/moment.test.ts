import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { LATEST } from '../../database/history/moment.ts';
import { PageFile } from '../../database/history/page-file.ts';
import { findFiles } from './moment.ts';

const POSITION = 10;

/** `numbers` are the labels of the group's commits after the stored position. */
function groupOf(token, begins, numbers) {
  return { settings: { volume: `shop/${token}` }, begins, namedMs: 1, endedMs: null, numbers };
}

/**
 * The holder has died after some commits, and an operator has then loaded `orders.db`. `orders` is
 * null if the group that the load has replaced has expired.
 */
function filesAfterLoad({ orders, items, lack = null }) {
  const replaced = orders === null ? [] : [groupOf('orders', 0, orders)];
  const past = {
    groups: [...replaced, groupOf('orders', 100, []), groupOf('items', 0, items)],
    scan: ({ numbers }, index) => {
      const facts = { metadataIndex: 7, clockMs: 1, isBeyond: false, followsGap: false };
      const commits = numbers.map((number, at) => ({ ...facts, number, index: index + at + 1 }));
      return Promise.resolve({
        index,
        startsLate: false,
        commits,
        lack: numbers === orders ? lack : null,
      });
    },
  };
  const group = { settings: { volume: 'shop' }, begins: 0, endedMs: null };
  const pages = new PageFile(new MemoryDisk(), '/pages');
  const files = ['orders', 'items'].map((token) => ({
    token,
    name: `${token}.db`,
    position: POSITION,
    isWanted: true,
  }));
  const metadata = { group, pages, point: { index: 7, clockMs: 1 } };
  return findFiles(metadata, past, { moment: LATEST, loadedBy: LATEST, files });
}

test('findFiles() keeps the commits of other files that precede a load', async () => {
  const { files, lack } = await filesAfterLoad({ orders: [0, 2], items: [1, 3] });
  assert.equal(files.get('orders').index, 100);
  assert.equal(files.get('items').index, POSITION + 2);
  assert.equal(lack, null);
});

test('findFiles() gives no moment while a commit before a load is missing', async () => {
  await assert.rejects(filesAfterLoad({ orders: [0], items: [1, 3] }), {
    code: 'not-kept',
    message: /before its load is missing/,
    isOfLoad: true,
  });
});

test('findFiles() lets no gap of a replaced group excuse a missing commit', async () => {
  const finding = filesAfterLoad({ orders: [], items: [0, 2], lack: 'a gap' });
  await assert.rejects(finding, { code: 'not-kept', isOfLoad: true });
});

test('findFiles() takes a load whose replaced group has expired', async () => {
  const { files } = await filesAfterLoad({ orders: null, items: [1, 3] });
  assert.equal(files.get('orders').index, 100);
  assert.equal(files.get('items').index, POSITION + 2);
});
