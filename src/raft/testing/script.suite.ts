import { Cluster } from './cluster.suite.ts';
import { COMMANDS } from './commands/index.suite.ts';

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

/**
 * Runs a test script. Each block of a script has commands, a `----` line, and the expected output.
 * Returns the script with the actual output in place of the expected output, for comparison.
 */
export function runScript(script: string): string {
  const cluster = new Cluster();
  const blocks = script.trimEnd().split(/\n{2,}/);
  return `${blocks.map((block) => runBlock(cluster, block)).join('\n\n')}\n`;
}

function runBlock(cluster: Cluster, block: string): string {
  const lines = block.split('\n');
  const end = lines.indexOf('----');
  const input = end < 0 ? lines : lines.slice(0, end);
  const commands = input.filter((line) => line !== '' && !line.startsWith('#'));
  if (commands.length === 0) return block;
  const output = commands.flatMap((line) => runCommand(cluster, line));
  return [...input, '----', ...(output.length > 0 ? output : ['ok'])].join('\n');
}

function runCommand(cluster: Cluster, line: string): string[] {
  const words = new Words(line);
  const command = COMMANDS[words.command];
  if (command === undefined) throw new Error(`There is no command ${words.command}`);
  cluster.trace = [];
  const said = command(cluster, words);
  return [...cluster.trace, ...said];
}
