/** A stack of cleanup steps, run in reverse order. (Node 22 has no `AsyncDisposableStack`.) */
export class Undo implements AsyncDisposable {
  readonly #steps: (() => void | Promise<void>)[] = [];

  /** Calls `open` and, if it throws, runs the cleanup steps that it registered. */
  static async onFailure<T>(open: (undo: Undo) => Promise<T>): Promise<T> {
    const undo = new Undo();
    try {
      return await open(undo);
    } catch (error) {
      await undo.run().catch(() => {
        // Ignore a cleanup error, so that it does not hide the original error from `open`.
      });
      throw error;
    }
  }

  /** Registers a cleanup step. */
  defer(step: () => void | Promise<void>): void {
    this.#steps.push(step);
  }

  /** Registers the disposal of a resource. */
  use(resource: Disposable | AsyncDisposable): void {
    this.defer(async () =>
      Symbol.asyncDispose in resource
        ? resource[Symbol.asyncDispose]()
        : resource[Symbol.dispose](),
    );
  }

  /**
   * Runs the cleanup steps, newest first. Each step runs only once, even if `run` is repeated. If a
   * step throws, the remaining steps still run, and the first error is thrown at the end.
   */
  async run(): Promise<void> {
    const errors: unknown[] = [];
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      try {
        await step();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.run();
  }
}
