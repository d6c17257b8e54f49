import type { Cluster } from './cluster.suite.ts';

/** A parsed script command, such as `deliver n1 kind=vote`. */
export class Words {
  readonly command: string;
  readonly plain: readonly string[];
  readonly named: ReadonlyMap<string, string>;

  constructor(line: string) {
    const words = line.split(/\s+/).filter((word) => word !== '');
    this.command = words[0] ?? '';
    this.plain = words.slice(1).filter((word) => !word.includes('='));
    this.named = new Map(
      words
        .filter((word) => word.includes('='))
        .map((word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)]),
    );
  }

  /** Returns the required positional argument at index `at`. */
  word(at: number): string {
    const word = this.plain[at];
    if (word === undefined) throw new Error(`${this.command} needs ${at + 1} arguments`);
    return word;
  }

  /** Returns the positional argument at index `at` as a number. */
  number(at: number): number {
    return Number(this.word(at));
  }
}

/** Runs a script command. Returns lines to print after the trace of what the nodes did. */
export type Command = (cluster: Cluster, words: Words) => readonly string[];
