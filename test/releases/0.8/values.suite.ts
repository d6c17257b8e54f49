// This test needs Helm, so test/services/kubernetes/helm.test.ts runs it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { TESTED_ROOT } from '../project.ts';
import { renderChart } from './helm.ts';
import type { KeptChart } from './make.ts';

/** The script of a pod and the hash of its settings are not chosen by values. */
const CHART_OWN = ['command', 'csi.quorlite/settings'];

test('the chart gives the values of release 0.8 the meaning that they had', () => {
  const kept = readFileSync(join(import.meta.dirname, 'data/chart.json'), 'utf8');
  const { version } = JSON.parse(readFileSync(join(TESTED_ROOT, 'package.json'), 'utf8'));
  const { charts } = JSON.parse(
    kept.replaceAll('localhost/quorlite:0.8.0', `localhost/quorlite:${version}`),
  ) as KeptChart;
  assert.deepEqual(Object.keys(charts), ['least', 'trial', 'installed']);
  for (const { values, objects } of Object.values(charts)) {
    const now = renderChart(TESTED_ROOT, values).objects;
    assert.partialDeepStrictEqual(meaningOf(now), meaningOf(objects));
  }
});

/** Parses the settings of the nodes, so that a later chart may add to them too. */
function meaningOf(objects: object): unknown {
  return JSON.parse(JSON.stringify(objects), (key, value: unknown) => {
    if (CHART_OWN.includes(key)) return undefined;
    return key === 'chart.json' ? JSON.parse(String(value)) : value;
  });
}
