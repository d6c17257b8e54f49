import { execFileSync } from 'node:child_process';

import type { Tree } from './inputs.ts';
import { RESULTS_FILE } from './results.ts';

/** The commit that a run checks. The file of results does not count as one of its files. */
export class CheckedCommit {
  readonly id: string;
  readonly tree: Tree;
  readonly #clone: string;

  /** Takes the present commit of a clone. */
  constructor(clone: string) {
    this.#clone = clone;
    this.id = this.#git('rev-parse', 'HEAD');
    const entries = this.#git('ls-tree', '-r', this.id).matchAll(/^(.+)\t(.+)$/gm);
    const tree = new Map(entries.map(([, content, path]) => [String(path), String(content)]));
    tree.delete(RESULTS_FILE);
    this.tree = tree;
  }

  /** Throws unless the clone has the commit's files, and no others. */
  checkFiles(): void {
    const paths = ['--', '.', `:(exclude)${RESULTS_FILE}`];
    const changed = this.#git('diff', '--name-only', this.id, ...paths);
    const added = this.#git('ls-files', '--others', '--exclude-standard', ...paths);
    const differing = `${changed}\n${added}`.trim();
    if (differing === '') return;
    throw new Error(
      `The files differ from ${this.id}. Commit them, and repeat this.\n${differing}`,
    );
  }

  #git(...args: readonly string[]): string {
    const options = { cwd: this.#clone, encoding: 'utf8', maxBuffer: Infinity } as const;
    return execFileSync('git', args, options).trimEnd();
  }
}
