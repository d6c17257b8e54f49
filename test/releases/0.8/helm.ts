// Renders a chart with the programs of `test/services/volumes/install helm kubernetes`.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { installed } from '../../services/volumes/application.ts';

const HELM = process.env['HELM'] ?? installed('helm', 'conda/bin/helm');
const KUBECTL = process.env['KUBECTL'] ?? installed('kubernetes', 'conda/bin/kubectl');

interface ChartObject {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly data?: Readonly<Record<string, string>>;
}

/** Values, and what a chart has made of them. */
export interface RenderedChart {
  readonly values: object;
  readonly yaml: string;
  /** By kind and name, such as `DaemonSet/quorlite`. */
  readonly objects: Readonly<Record<string, ChartObject>>;
}

/** Renders the chart of the checkout `root`. */
export function renderChart(root: string, values: object): RenderedChart {
  const template = ['template', 'quorlite', join(root, 'deploy/helm'), '-n', 'quorlite', '-f', '-'];
  const yaml = run(HELM, template, JSON.stringify(values));
  const read = ['patch', '--local', '-f', '-', '--type', 'merge', '-p', '{}', '-o', 'json'];
  const all = run(KUBECTL, read, yaml)
    .split(/^(?=\{)/m)
    .map((text) => JSON.parse(text) as ChartObject);
  const objects = Object.fromEntries(all.map((one) => [`${one.kind}/${one.metadata.name}`, one]));
  return { values, yaml, objects };
}

/** Without a configuration, neither program knows a cluster. */
function run(program: string, words: readonly string[], input: string): string {
  using home = mkdtempDisposableSync(join(tmpdir(), 'quorlite-helm-'));
  const env = { HOME: home.path, KUBECONFIG: join(home.path, 'none') };
  return execFileSync(program, words, { env, input, encoding: 'utf8', stdio: 'pipe' });
}
