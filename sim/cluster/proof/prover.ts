/**
 * Runs trials in a child process, because a run bans real timers and a bug edits the source. The
 * trials share that process, and so load and compile the source only once.
 */

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

import { Serial } from '../../../src/base/system/serial.ts';
import { bugNamed } from './bug-sources.ts';
import { simulate, simulatorOptions } from './simulate.ts';
import { hasSwitch } from './switches.ts';
import { isUnitTest, type Outcome, type Trial } from './trial.ts';

const WORKER = fileURLToPath(new URL('./worker.ts', import.meta.url));

/** Runs trials, one at a time. Only a prover with the source `switches` can run bugs. */
export class Prover implements Disposable {
  readonly #source: 'plain' | 'switches';
  readonly #turns = new Serial();
  #worker: ChildProcess | null = null;

  constructor(source: 'plain' | 'switches') {
    this.#source = source;
  }

  /** Runs a trial after the earlier ones. @throws if its process ends without an outcome */
  run(trial: Trial): Promise<Outcome> {
    return this.#turns.run(() => {
      if (isUnitTest(trial.story)) return runUnitTest(trial);
      if (trial.bug !== null && !hasSwitch(bugNamed(trial.bug))) return runApart(trial);
      return this.#runShared(trial);
    });
  }

  [Symbol.dispose](): void {
    if (this.#worker?.connected === true) this.#worker.disconnect();
  }

  #runShared(trial: Trial): Promise<Outcome> {
    if (this.#worker?.connected !== true) {
      const args = this.#source === 'switches' ? ['--switches'] : [];
      this.#worker = fork(WORKER, args, simulatorOptions({ source: this.#source }));
    }
    return ask(this.#worker, trial);
  }
}

/** Runs a bug that has no switch, in a process whose source has only that bug. */
async function runApart(trial: Trial): Promise<Outcome> {
  const worker = fork(WORKER, [], simulatorOptions({ source: 'plain', bug: trial.bug }));
  const outcome = await ask(worker, trial);
  worker.disconnect();
  await once(worker, 'exit');
  return outcome;
}

function ask(worker: ChildProcess, trial: Trial): Promise<Outcome> {
  const { promise, resolve, reject } = Promise.withResolvers<Outcome>();
  const onExit = (code: number | null, signal: string | null): void =>
    reject(new Error(`The simulator ended with ${code ?? signal} in ${JSON.stringify(trial)}`));
  worker.once('exit', onExit);
  worker.once('message', (outcome: Outcome) => resolve(outcome));
  worker.send(trial);
  return promise.finally(() => worker.off('exit', onExit));
}

async function runUnitTest({ story, bug }: Trial): Promise<Outcome> {
  const file = fileURLToPath(new URL(`../../../${story}`, import.meta.url));
  const output = await simulate([], { bug, main: file });
  const failure = /^not ok \d+ - (.*)$/m.exec(output)?.[1] ?? null;
  if (failure !== null || /^# fail 0$/m.test(output)) return { failure, counts: {} };
  throw new Error(`${story} did not finish with "${bug}": ${output}`);
}
