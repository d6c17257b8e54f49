/**
 * Runs the CLI in the test's own process, which is several times cheaper than a process for each
 * command. A test of the process itself, such as its signals or its user, starts a `Program`.
 *
 * A command takes over the directory, the variables and the output of the process. So only one runs
 * at a time, and only in an isolated test, whose output no runner reads.
 */

import assert from 'node:assert/strict';
import { mock } from 'node:test';

import { type Ended, Program } from '../cluster/program.ts';
import type { Machines } from '../cluster/run/machines.ts';

/** `volume mount` listens to these signals until its process ends. */
const SIGNALS = ['SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const;

let isRunning = false;

/** Runs a line on the first machine, checks the outcome as `0: text`, and returns the output. */
export async function says(machines: Machines, line: string, expected = /^0: /): Promise<string> {
  const { code, stdout, stderr } = await runOn(machines, line.split(' '));
  const said = `${code}: ${stdout}${stderr}`;
  assert.match(said, expected, `${line}\n${said}\n${machines.programs[0]?.stderr}`);
  return stdout;
}

/** Runs a command beside the machines, against the first one. Returns the outcome as `0: text`. */
export async function quorlite(machines: Machines, ...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runOn(machines, words, machines.root);
  return `${code}: ${stdout}${stderr}`;
}

/** Like `runProgram`, but without a process. */
export async function runHere(words: readonly string[]): Promise<Ended> {
  const { run } = await import('../../src/cli/run.ts');
  assert.ok(!isRunning, 'Another command is running in this process');
  using undo = new DisposableStack();
  isRunning = true;
  undo.defer(() => (isRunning = false));
  for (const name of SIGNALS) undo.defer(() => process.removeAllListeners(name));
  const stdout = undo.use(capture(process.stdout));
  const stderr = undo.use(capture(process.stderr));
  const code = await run(words);
  return { code, stdout: stdout.text(), stderr: stderr.text() };
}

/** A line that starts a program of its own after `--` needs a process, as does a recovery. */
async function runOn(
  machines: Machines,
  words: readonly string[],
  cwd = machines.path(0),
): Promise<Ended> {
  const env = { ...process.env, QUORLITE_URL: machines.url(0) };
  if (words.includes('--') || words[0] === 'recover') {
    await using program = new Program(words, '', { cwd, env });
    return await program.ended();
  }
  using undo = new DisposableStack();
  undo.adopt(process.cwd(), (before) => process.chdir(before));
  process.chdir(cwd);
  undo.adopt(process.env, (before) => (process.env = before));
  process.env = env;
  return await runHere(words);
}

function capture(stream: NodeJS.WriteStream): Disposable & { readonly text: () => string } {
  const pieces: Buffer[] = [];
  const write = mock.method(stream, 'write', (piece: string | Uint8Array) => {
    pieces.push(Buffer.from(piece));
    return true;
  });
  return {
    text: () => Buffer.concat(pieces).toString(),
    [Symbol.dispose]: () => write.mock.restore(),
  };
}
