/** A stack of cleanup steps, run in reverse order. (Node 22 has no `AsyncDisposableStack`.) */
export class Undo {
  readonly #steps: (() => void | Promise<void>)[] = [];

  /** Calls `open` and, if it throws, runs the cleanup steps that it registered. */
  static async onFailure<T>(open: (undo: Undo) => Promise<T>): Promise<T> {
    const undo = new Undo();
    try {
      return await open(undo);
    } catch (error) {
      await undo.run();
      throw error;
    }
  }

  /** Registers a cleanup step. */
  defer(step: () => void | Promise<void>): void {
    this.#steps.push(step);
  }

  /** Runs the cleanup steps, newest first. Each step runs only once, even if `run` is repeated. */
  async run(): Promise<void> {
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) await step();
  }
}
