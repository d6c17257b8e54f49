import fs from 'node:fs';
import { join } from 'node:path';

/** How a part has ended. */
export interface PartResult {
  readonly outcome: 'passed' | 'failed' | 'skipped';
  readonly seconds: number;
  /** The reason for a skip or a failure. */
  readonly note: string;
}

interface RecordedResult extends PartResult {
  readonly commit: string;
}

/** A folder with the last result and the output of each part. */
export class ReleaseResults {
  /** The commit that is checked. */
  readonly commit: string;
  readonly #folder: string;

  constructor(folder: string, commit: string) {
    this.#folder = folder;
    this.commit = commit;
    fs.mkdirSync(folder, { recursive: true });
  }

  /** Whether a part has passed on this commit. */
  hasPassed(name: string): boolean {
    const result = this.#read(name);
    return result?.outcome === 'passed' && result.commit === this.commit;
  }

  /** Replaces the result of a part. */
  record(name: string, result: PartResult): void {
    const file = this.fileOf(name, 'json');
    const text = JSON.stringify({ ...result, commit: this.commit });
    fs.writeFileSync(`${file}.new`, text, { flush: true });
    fs.renameSync(`${file}.new`, file);
  }

  /** Records that a part was left out, unless the part has passed or failed on this commit. */
  skip(name: string, reason: string): void {
    const last = this.#read(name);
    if (last?.commit === this.commit && last.outcome !== 'skipped') return;
    this.record(name, { outcome: 'skipped', seconds: 0, note: reason });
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
    const sum = `${passed} of ${names.length} parts have passed on ${shortIdOf(this.commit)}.`;
    return [...lines, '', sum].join('\n');
  }

  #describe(name: string): string {
    const result = this.#read(name);
    if (result === null) return 'not run';
    const { outcome, commit, seconds, note } = result;
    const time = `${seconds} s`.padStart(7);
    const remark = commit === this.commit ? note : 'another commit';
    return [outcome.padEnd(7), shortIdOf(commit), time, remark].join('  ').trimEnd();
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
