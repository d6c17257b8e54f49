import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DiskAccount } from '../../base/disk/account.ts';
import { stateDisk } from '../../sqlite/pages/state.suite.ts';
import { CLAIM_MS, TransactionClaims } from './transaction-claims.ts';

const MIB = 1_048_576;

/** A node with 208 MiB free, which has granted 150 MiB to the group 1. */
class ClaimedNode {
  readonly disk = stateDisk();
  readonly account = new DiskAccount(this.disk);
  nowMs = 0;
  completeIndex = 7;
  readonly claims = new TransactionClaims({
    account: this.account,
    path: '/',
    clock: { now: () => this.nowMs },
    completeIndexOf: () => this.completeIndex,
  });

  constructor() {
    this.disk.capacityBytes = 208 * MIB;
    assert.equal(this.claim(1, 150), 200);
  }

  /** Takes and returns mebibytes. */
  claim(group: number, mebibytes: number): number {
    return this.claims.claim({ group, after: 7, bytes: mebibytes * MIB }) / MIB;
  }
}

test('claim() grants no bytes twice, and keeps an upload out of them', () => {
  const node = new ClaimedNode();
  assert.equal(node.claim(2, 51), 50);
  assert.equal(node.claim(3, 50), 50);
  assert.equal(node.claim(2, 1), 0);
  assert.equal(node.account.availableBytes('/', 'new'), 8 * MIB);
});

test('claim() does not count the bytes again that a transaction has written', () => {
  const node = new ClaimedNode();
  node.disk.capacityBytes -= 100 * MIB;
  assert.equal(node.claim(2, 0), 50);
});

test('a claim ends with its transaction, with the next claim of its group, or with time', () => {
  const endings: ((node: ClaimedNode) => unknown)[] = [
    (node) => node.completeIndex++,
    (node) => node.claim(1, 0),
    (node) => (node.nowMs += CLAIM_MS),
  ];
  for (const end of endings) {
    const node = new ClaimedNode();
    end(node);
    assert.equal(node.claim(2, 0), 200);
  }
});
