import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeMountMessage, encodeMountMessage, type MountRequestOrder } from './protocol.ts';

const COMMON =
  '"user":"command","wait":true,"force":false,"stopMs":1,"caller":2,"pidNamespace":"pid:[3]"}\n';
const FOLDER = '"volume":"shop","directory":"/shop"';
const SERVING =
  '{"proxy":[{"listen":"a:1","target":"b:2","lacksHost":false}],"proxyWait":1,' +
  '"proxyProtocol":false,"proxyNoHold":false,"activeListen":null,"health":null,' +
  '"healthTimeout":2,"startTimeout":3,"appVersion":"4","appVersionFile":null}';

test('a request has the version of release 0.6 unless that would ignore a part of it', () => {
  for (const head of [
    `{"protocol":1,"kind":"mount",${FOLDER},`,
    `{"protocol":2,"kind":"mount","folders":[{${FOLDER}}],"serving":${SERVING},`,
    `{"protocol":2,"kind":"mount","folders":[{${FOLDER}},{${FOLDER}}],"serving":null,`,
  ]) {
    const order = decodeMountMessage(head + COMMON) as MountRequestOrder;
    assert.deepEqual(order.folders[0], { volume: 'shop', directory: '/shop' });
    assert.equal(encodeMountMessage(order), head + COMMON);
  }
  assert.equal(encodeMountMessage({ kind: 'done' }), '{"protocol":1,"kind":"done"}\n');
  assert.throws(() => decodeMountMessage('{"protocol":3}'), /another version of quorlite/);
});
