import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ownerIn } from './socket-owner.ts';

const V4 = '0100007F';
const V6 = '00000000000000000000000001000000';
const MAPPED = `0000000000000000FFFF0000${V4}`;

function row(from: string, to: string, { user = 1000, inode = 77 } = {}): string {
  const owner = String(user).padStart(5);
  const state = '01 00000000:00000000 00:00000000 00000000';
  return `  12: ${from} ${to} ${state} ${owner}        0 ${inode} 1\n`;
}

test('ownerIn() finds the open socket that has both addresses of a client', () => {
  const others = [
    row(`${V4}:0FA1`, `${V4}:C350`, { user: 0 }),
    row('0200007F:C350', `${V4}:0FA1`, { user: 0 }),
    row(`${V4}:C350`, '0200007F:0FA1', { user: 0 }),
    row(`${V4}:C350`, `${V4}:0FA1`, { user: 0, inode: 0 }),
  ].join('');
  const cases = [
    [V4, '127.0.0.1', 1000],
    [MAPPED, '127.0.0.1', 1000],
    [V4, '::ffff:127.0.0.1', 1000],
    [V6, '::1', 1000],
    [V6, '127.0.0.1', null],
  ] as const;
  for (const [listed, host, owner] of cases) {
    const tables = others + row(`${listed}:C350`, `${listed}:0FA1`);
    const ends = { localAddress: host, localPort: 4001, remoteAddress: host, remotePort: 50_000 };
    assert.equal(ownerIn(tables, ends), owner, `${listed} ${host}`);
  }
});
