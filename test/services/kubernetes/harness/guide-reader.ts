import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../../../../scripts/root.ts';
import { shellWord } from '../../../../src/base/pure/shell-word.ts';
import { parsePage } from '../../../docs/pages.ts';
import { installed } from '../../volumes/application.ts';
import { type Kubernetes, WAIT_SECONDS } from './kubernetes.ts';

/** Helm, as `test/services/volumes/install helm` provides it. `HELM` names another. */
export const HELM: string = process.env['HELM'] ?? installed('helm', 'conda/bin/helm');

/** The newest folder of `init`, as a word of the reader's shell. */
export const NEWEST_UPDATE = '"$(ls -dv quorlite-cluster/update-* | tail -1)"';

/** The pages on the chart, in the order in which their blocks are searched. */
export const CHART_PAGES: readonly string[] = [
  'docs/guide/kubernetes.md',
  'docs/reference/kubernetes-details.md',
];

/** The page on a manifest without Helm. */
export const MANIFEST_PAGES: readonly string[] = ['docs/reference/kubernetes-manifest.md'];

/** Runs a guide's blocks of commands, with the addresses and the namespace of the test. */
export class GuideReader {
  /** The reader's working directory. */
  readonly folder: string;
  /** The archive's directory on the machines. */
  readonly archive: string;
  /** The blocks that have not run yet. */
  readonly unread: string[];
  /** The checkout whose `quorlite` the reader has. */
  checkout: string = ROOT;
  readonly #kube: Kubernetes;

  constructor(kube: Kubernetes, pages: readonly string[]) {
    const blocks = pages.flatMap(
      (path) => parsePage(path, fs.readFileSync(join(ROOT, path), 'utf8')).blocks,
    );
    this.unread = blocks.filter(({ language }) => language === 'sh').map(({ code }) => code);
    this.folder = join(kube.folder, 'state', kube.namespace);
    this.archive = `/srv/archive/${kube.namespace}`;
    this.#kube = kube;
  }

  /** Makes the archive and the example's files. The nodes take `ELECTION_TIMEOUT`, if it is set. */
  static async open(kube: Kubernetes, pages: readonly string[]): Promise<GuideReader> {
    const reader = new GuideReader(kube, pages);
    const timeout = process.env.ELECTION_TIMEOUT;
    fs.mkdirSync(reader.folder);
    if (timeout) fs.writeFileSync(`${reader.folder}/slow.toml`, `election-timeout = "${timeout}"`);
    await kube.on('m1', `mkdir -p ${reader.archive}`);
    await reader.sh('for file in pocketbase{,-job}.yaml; do quorlite help $file > $file; done');
    await reader.sh(`kubectl config set-context --current --namespace ${kube.namespace}`);
    return reader;
  }

  /** Runs the first unread block with the text `expected`. Prints and returns its output. */
  async run(expected: string, changes: Readonly<Record<string, string>> = {}): Promise<string> {
    const at = this.unread.findIndex((block) => block.includes(expected));
    assert.notEqual(at, -1, `No unread block has: ${expected}`);
    let [script] = this.unread.splice(at, 1);
    const replacements = {
      '10.0.0.': '10.77.0.',
      '10.0.1.': '10.77.0.',
      '/mnt/backups/shop': this.archive,
      'default/': `${this.#kube.namespace}/`,
      'quorlite-cluster/update-N': NEWEST_UPDATE,
      ...changes,
    };
    for (const [from, to] of Object.entries(replacements)) script = script.replaceAll(from, to);
    const output = await this.sh(script);
    process.stdout.write(`${script.replaceAll(/^(?=.)/gm, '$ ')}${output}\n`);
    return output;
  }

  /** Runs a script in the reader's shell. */
  sh(script: string): Promise<string> {
    const program = [process.execPath, join(this.checkout, 'bin/quorlite.js')].map(shellWord);
    const whole = `cd ${shellWord(this.folder)}
      quorlite() { ${program.join(' ')} "$@"; }
      helm() { HOME=/run ${shellWord(HELM)} "$@"; }
      [ -e kubeconfig ] || (umask 77; kubectl config view --raw --flatten > kubeconfig)
      export KUBECONFIG=$PWD/kubeconfig
      [ ! -e slow.toml ] || [ -e quorlite-cluster ] || export QUORLITE_INIT_OPTIONS=slow.toml
      for file in quorlite-cluster/{,*/}client.env; do [ ! -e "$file" ] || . "$file"; done
      ${script}`;
    return this.#kube.control('in', 'timeout', String(2 * WAIT_SECONDS), 'bash', '-ec', whole);
  }
}
