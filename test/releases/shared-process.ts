import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { isDeepStrictEqual } from 'node:util';

import type { Ended } from '../cluster/program.ts';

/** Runs command lines in one process, because a short command mostly loads code. */
export class SharedProcess implements AsyncDisposable {
  readonly #env: NodeJS.ProcessEnv;
  readonly #child: ChildProcess;
  readonly #exited: Promise<Ended>;
  /** The last run. The next one waits for it. */
  #last: Promise<unknown> = Promise.resolve();

  /** `main` is the entry point of a built package. */
  constructor(main: string, cwd: string, env: NodeJS.ProcessEnv) {
    this.#env = { ...env };
    this.#child = fork(new URL('./command-loop.ts', import.meta.url), [main], {
      cwd,
      env,
      execArgv: [],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    const ended = { code: null, stdout: '', stderr: 'The shared process has exited' };
    this.#exited = once(this.#child, 'exit').then(() => ended);
  }

  hasEnvironment(env: NodeJS.ProcessEnv): boolean {
    return isDeepStrictEqual(this.#env, env);
  }

  run(args: readonly string[]): Promise<Ended> {
    const ended = this.#last.then(() => Promise.race([this.#ask(args), this.#exited]));
    this.#last = ended;
    return ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  async #ask(args: readonly string[]): Promise<Ended> {
    if (!this.#child.connected) return await this.#exited;
    this.#child.send(args);
    const [ended] = await once(this.#child, 'message');
    return ended as Ended;
  }
}
