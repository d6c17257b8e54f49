import fs from 'node:fs';
import { join } from 'node:path';

/** How a part has ended. */
export interface PartResult {
  /** `unavailable` means that this machine cannot run the part, or some of its tests. */
  readonly outcome: 'passed' | 'failed' | 'skipped' | 'unavailable';
  readonly seconds: number;
  /** Why the part has not passed. */
  readonly note: string;
}

interface RecordedResult extends PartResult {
  readonly commit: string;
  readonly key: string;
}

/** A folder with the last result and the output of each part. */
export class ReleaseResults {
  /** The commit that is checked. */
  readonly commit: string;
  readonly #folder: string;
  readonly #keyOf: (name: string) => string;

  /** `keyOf` returns the hash of a part's inputs in `commit`. */
  constructor(folder: string, commit: string, keyOf: (name: string) => string) {
    this.#folder = folder;
    this.commit = commit;
    this.#keyOf = keyOf;
    fs.mkdirSync(folder, { recursive: true });
  }

  /** Returns how a part has ended with its present inputs, on any commit. */
  outcomeOf(name: string): PartResult['outcome'] | 'not run' {
    const result = this.#read(name);
    return result !== null && result.key === this.#keyOf(name) ? result.outcome : 'not run';
  }

  /** Whether a part has passed with its present inputs. */
  hasPassed(name: string): boolean {
    return this.outcomeOf(name) === 'passed';
  }

  /** Replaces the result of a part. */
  record(name: string, result: PartResult): void {
    const file = this.fileOf(name, 'json');
    const text = JSON.stringify({ ...result, commit: this.commit, key: this.#keyOf(name) });
    fs.writeFileSync(`${file}.new`, text, { flush: true });
    fs.renameSync(`${file}.new`, file);
  }

  /** Records that a part was left out, unless it has passed or failed with its present inputs. */
  leaveOut(name: string, outcome: 'skipped' | 'unavailable', reason: string): void {
    if (['passed', 'failed'].includes(this.outcomeOf(name))) return;
    this.record(name, { outcome, seconds: 0, note: reason });
  }

  /** Returns the path of a part's result or output. */
  fileOf(name: string, extension: 'json' | 'log'): string {
    return join(this.#folder, `${name.replaceAll('/', '.')}.${extension}`);
  }

  /** Returns a line for each part, and a sum. */
  table(names: readonly string[]): string {
    const width = Math.max(...names.map(({ length }) => length));
    const lines = names.map((name) => `${name.padEnd(width)}  ${this.#describe(name)}`);
    const passed = names.filter((name) => this.hasPassed(name)).length;
    const sum = `${passed} of ${names.length} parts have passed for ${shortIdOf(this.commit)}.`;
    return [...lines, '', sum].join('\n');
  }

  #describe(name: string): string {
    const result = this.#read(name);
    if (result === null) return 'not run';
    const { outcome, commit, key, seconds, note } = result;
    const time = `${seconds} s`.padStart(7);
    const remark = key === this.#keyOf(name) ? note : 'its inputs have changed since';
    return [outcome.padEnd(11), shortIdOf(commit), time, remark].join('  ').trimEnd();
  }

  #read(name: string): RecordedResult | null {
    const file = this.fileOf(name, 'json');
    if (!fs.existsSync(file)) return null;
    return JSON.parse(fs.readFileSync(file, 'utf8')) as RecordedResult;
  }
}

function shortIdOf(commit: string): string {
  return commit.slice(0, 8);
}
