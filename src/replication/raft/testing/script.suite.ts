import { Cluster } from './cluster.suite.ts';
import { Words } from './command.suite.ts';
import { COMMANDS } from './commands/index.suite.ts';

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
