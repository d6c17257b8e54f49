import fs from 'node:fs';
import { dirname, join } from 'node:path';

import { keyOf, type Tree } from './inputs.ts';
import type { ReleasePart } from './part.ts';

/** Has a line for the last result of each check. Commit it to resume on another machine. */
export const RESULTS_FILE = 'scripts/release/results.jsonl';

/** Has the output of each part. */
const LOGS = 'build/release';

/** How a part has ended. */
export interface PartResult {
  /** `unavailable` means that the machine cannot run the part, or some of its tests. */
  readonly outcome: 'passed' | 'failed' | 'skipped' | 'unavailable';
  readonly seconds: number;
  /** The seeds that the part has run, and why it has not passed. */
  readonly note: string;
}

interface RecordedResult extends PartResult {
  readonly part: string;
  readonly commit: string;
  /** The hash of the part's command and inputs. */
  readonly key: string;
}

/** The commit that is checked. */
interface Source {
  readonly id: string;
  readonly tree: Tree;
}

/** The last result of each part, and the place of its output. */
export class ReleaseResults {
  readonly #root: string;
  readonly #source: Source;
  readonly #results = new Map<string, RecordedResult>();
  /** The names of the results that are true only of this machine and this run. */
  readonly #installations = new Set<string>();

  /** `root` is the folder of the checkout. */
  constructor(root: string, source: Source) {
    this.#root = root;
    this.#source = source;
    const file = join(root, RESULTS_FILE);
    for (const folder of [dirname(file), join(root, LOGS)])
      fs.mkdirSync(folder, { recursive: true });
    const lines = fs.existsSync(file) ? fs.readFileSync(file, 'utf8').split('\n') : [];
    for (const line of lines.filter((text) => text !== '')) {
      const result = JSON.parse(line) as RecordedResult;
      this.#results.set(result.part, result);
    }
  }

  /** Returns how a part has ended with its present inputs, on any commit. */
  outcomeOf(part: ReleasePart): PartResult['outcome'] | 'not run' {
    const result = this.#results.get(part.name);
    return result?.key === keyOf(part, this.#source.tree) ? result.outcome : 'not run';
  }

  /** Whether a part has passed with its present inputs. */
  hasPassed(part: ReleasePart): boolean {
    return this.outcomeOf(part) === 'passed';
  }

  /** Replaces the result of a part. */
  record(part: ReleasePart, result: PartResult): void {
    const { id: commit, tree } = this.#source;
    this.#results.set(part.name, { part: part.name, ...result, commit, key: keyOf(part, tree) });
    if (part.stage === 'installation') this.#installations.add(part.name);
    else this.#write();
  }

  /** Records that a part could not start, unless it has passed or failed with these inputs. */
  leaveOut(part: ReleasePart, result: PartResult): void {
    if (!['passed', 'failed'].includes(this.outcomeOf(part))) this.record(part, result);
  }

  /** Returns the path of a part's output, and that path relative to the checkout. */
  logOf({ name }: ReleasePart): { readonly file: string; readonly shown: string } {
    const shown = `${LOGS}/${name.replaceAll('/', '.')}.log`;
    return { file: join(this.#root, shown), shown };
  }

  /** Returns a line for each part, and a sum for each stage. */
  table(parts: readonly ReleasePart[]): string {
    const width = Math.max(...parts.map(({ name }) => name.length));
    const sections = [...Map.groupBy(parts, ({ stage }) => stage)].map(([stage, members]) => {
      const lines = members.map((part) => `${part.name.padEnd(width)}  ${this.#describe(part)}`);
      const passed = members.filter((part) => this.hasPassed(part)).length;
      const commit = shortIdOf(this.#source.id);
      const sum = `${stage}: ${passed} of ${members.length} parts have passed for ${commit}.`;
      return [...lines, sum].join('\n');
    });
    return sections.join('\n\n');
  }

  #describe(part: ReleasePart): string {
    const result = this.#results.get(part.name);
    if (result === undefined) return 'not run';
    const { outcome, commit, seconds, note } = result;
    const time = `${seconds} s`.padStart(7);
    const change = this.outcomeOf(part) === 'not run' ? 'its inputs have changed since' : '';
    const remark = [change, note].filter((text) => text !== '').join('; ');
    return [outcome.padEnd(11), shortIdOf(commit), time, remark].join('  ').trimEnd();
  }

  #write(): void {
    const lines = [...this.#results.values()]
      .filter(({ part }) => !this.#installations.has(part))
      .map((result) => `${JSON.stringify(result)}\n`);
    // Git ignores this folder, so a crash leaves no file that would stop the next run.
    const partial = join(this.#root, LOGS, 'results.partial');
    fs.writeFileSync(partial, lines.toSorted().join(''), { flush: true });
    fs.renameSync(partial, join(this.#root, RESULTS_FILE));
  }
}

function shortIdOf(commit: string): string {
  return commit.slice(0, 8);
}
