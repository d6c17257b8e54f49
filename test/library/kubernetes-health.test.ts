// Tier: long

import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { driverProblem } from '../../src/base/pure/problems/views.ts';
import { statusLines } from '../../src/cli/cluster/status.ts';
import { summaryOf } from '../../src/cli/cluster/summary.ts';
import { survey } from '../../src/cli/cluster/survey.ts';
import { checkCluster } from '../../src/cli/doctor/cluster.ts';
import { resolveOptions } from '../../src/cli/options/table.ts';
import { serveOptions } from '../../src/cli/serve/options.ts';
import { settingsOf } from '../../src/cli/serve/serve.ts';
import { assembleNode } from '../../src/node/assemble.ts';
import { until } from '../cluster/nodes.ts';

const NOBODY = { token: null, user: null, ca: null, cert: null, key: null, insecure: false };

test('a problem of the driver is in the log, status, doctor, a metric and /readyz', async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/quorlite-`);
  const flags = { data: folder.path, http: '127.0.0.1:0', peer: '127.0.0.1:0' };
  const options = resolveOptions(serveOptions, { flags, env: {}, envPrefix: 'NONE_', file: null });
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
  const node = await assembleNode(settingsOf(options, logger));
  await using _ = { [Symbol.asyncDispose]: () => node.stop() };
  const { kubernetes } = node.application;
  const target = { ...NOBODY, url: String(node.httpUrl) };
  const metrics = async () => (await fetch(`${target.url}/metrics`)).text();
  await until('readiness', async () => (await fetch(`${target.url}/readyz`)).ok || null);

  const problem = driverProblem('csi-unregistered', 'kubelet has not registered the driver');
  node.problems.raise(problem);
  node.problems.raise(problem);
  assert.equal(errors.filter((message) => message.includes('CSI driver')).length, 1);
  const status = statusLines(summaryOf(await survey(target, 15_000))).join('\n');
  assert.match(status, /^error .*kubelet has not registered the driver/m);
  const finding = (await checkCluster(target)).find(({ check }) => check === 'kubernetes');
  assert.match(String(finding?.advice), /--kubelet-dir.*start-the-application/);
  assert.match(await metrics(), /^quorlite_kubernetes_problems 1$/m);

  node.problems.clear(problem);
  assert.match(await metrics(), /^quorlite_kubernetes_problems 0$/m);

  kubernetes.unready = 'it is behind';
  const response = await fetch(`${target.url}/readyz`);
  assert.equal(response.status, 503);
  assert.match(await response.text(), /kubernetes not ready: it is behind/);
});
