// Tier: service

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { needProgram } from './programs.ts';

needProgram('kubernetes-validate', 'pip install kubernetes-validate');

test("the Kubernetes files are valid by Kubernetes' schemas, and a misspelled one is not", () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'quorlite-kubernetes-'));
  const validate = (text: string): string => {
    const file = join(directory.path, 'quorlite.yaml');
    writeFileSync(file, text);
    const { status, stdout, stderr } = spawnSync('kubernetes-validate', ['--strict', file]);
    return `${status} ${String(stdout)}${String(stderr)}`;
  };
  for (const name of ['kubernetes/quorlite.yaml', 'run/kubernetes.yaml']) {
    const text = readFileSync(join(ROOT, 'deploy', name), 'utf8');
    const result = validate(text);
    assert.deepEqual([result[0], result.match(/passed for/g)?.length], ['0', 4], result);
    assert.match(validate(text.replace('preStop', 'prestop')), /^[^0].*prestop/s);
  }
});
