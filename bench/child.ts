import { type ChildProcess, fork } from 'node:child_process';

/** A child Node.js process that handles one request at a time. */
export class Child<Question extends object, Answer> implements AsyncDisposable {
  readonly #process: ChildProcess;
  readonly #name: string;

  /**
   * Starts the program `file`. `name` identifies it in error messages. `prefix` is a tool, such as
   * `nsenter`, that replaces itself with the program.
   */
  constructor(name: string, file: URL, prefix: readonly string[] = []) {
    this.#name = name;
    const [execPath, ...execArgv] = [...prefix, process.execPath, ...process.execArgv];
    this.#process = fork(file, {
      execPath,
      execArgv,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
  }

  /** The child's process id, or 0 if it could not be started. */
  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** Sends a request and waits for the response. @throws {Error} if the process exits first */
  async ask(question: Question): Promise<Answer> {
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    const child = this.#process;
    const onMessage = (answer: unknown): void => resolve(answer as Answer);
    const onExit = (): void =>
      reject(new Error(`Cannot continue: the ${this.#name} process exited`));
    child.once('message', onMessage).once('exit', onExit);
    if (child.exitCode !== null || child.signalCode !== null) onExit();
    else child.send(question);
    try {
      return await promise;
    } finally {
      child.off('message', onMessage).off('exit', onExit);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const child = this.#process;
    if (child.exitCode !== null || child.signalCode !== null) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    child.once('exit', () => resolve());
    child.kill('SIGKILL');
    await promise;
  }
}
