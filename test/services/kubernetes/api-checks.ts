// node api-checks.ts HOST PORT ACCOUNT-DIRECTORY NAMESPACE
// The checks of api.test.ts, which runs them in the cluster's network. Prints each that has passed.

import assert from 'node:assert/strict';

import { API_CONTRACT } from '../../../sim/kubernetes/api-contract.suite.ts';
import { silentLogger } from '../../../src/base/pure/logger.ts';
import { Scope } from '../../../src/base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../../src/base/system/system.ts';
import { ApiCalls } from '../../../src/volume/kubernetes/api/calls.ts';
import { kubernetesClient } from '../../../src/volume/kubernetes/api/client.ts';
import { Http2Transport } from '../../../src/volume/kubernetes/api/http2-transport.ts';
import { errorOfStatus, readApiJson } from '../../../src/volume/kubernetes/api/responses.ts';
import { eventually } from './harness/kubernetes.ts';

const [host, port, accountDirectory, namespace] = process.argv.slice(2);
using scope = new Scope({ clock: SYSTEM_CLOCK, logger: silentLogger });
const transport = new Http2Transport(
  { server: { host, port: Number(port) }, accountDirectory },
  scope,
);
const api = kubernetesClient(transport, { scope, nodeName: 'test' });

const CHECKS: typeof API_CONTRACT = {
  ...API_CONTRACT,

  'records events, and lists them in pages': async () => {
    const note = { type: 'Warning', reason: 'Tested', message: 'Ä "text"\n' } as const;
    for (let at = 0; at < 120; at++) api.event('Pod', { namespace, name: 'a', uid: `${at}` }, note);
    const fields = { 'metadata.namespace': namespace, reason: note.reason };
    const events = await eventually('all events', async () => {
      const listed = await api.list('Event', { fields });
      return listed.length >= 120 && listed;
    });
    assert.equal(events.length, 120);
    assert.equal(events[0].message, note.message);
    assert.equal((await api.patch('Event', events[0].metadata, { count: 2 })).count, 2);
  },

  'reports a version that is too old within the watch': async () => {
    const request = { verb: 'watch', kind: 'Pod', selector: {}, resourceVersion: '1' } as const;
    const { type, object = {} } = await new ApiCalls(transport, scope).call(request, readApiJson);
    assert.deepEqual([type, errorOfStatus(object).failure], ['ERROR', 'expired']);
  },

  'names a missing right': async () => {
    await assert.rejects(api.list('StorageClass', {}), {
      failure: 'forbidden',
      message: /cannot list resource "storageclasses"/,
    });
  },
};

for (const [name, check] of Object.entries(CHECKS)) {
  await check({ api, scope, namespace });
  process.stdout.write(`The API server ${name}\n`);
}
