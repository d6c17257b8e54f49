/** The part of `DisposableStack` that quorlite uses, because Node 22 lacks that class. */
export class CleanupStack implements Disposable {
  #steps: (() => void)[] = [];

  /** Registers a cleanup step. */
  defer(step: () => void): void {
    this.#steps.push(step);
  }

  /** Registers the disposal of a resource, and returns the resource. */
  use<T extends Disposable>(resource: T): T {
    this.defer(() => resource[Symbol.dispose]());
    return resource;
  }

  /** Returns a new stack with all steps, and leaves this stack empty. */
  move(): CleanupStack {
    const moved = new CleanupStack();
    moved.#steps = this.#steps.splice(0);
    return moved;
  }

  /** Runs each step once, newest first. If steps throw, the first error is thrown at the end. */
  dispose(): void {
    const errors: unknown[] = [];
    for (const step of this.#steps.splice(0).reverse()) {
      try {
        step();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }

  [Symbol.dispose](): void {
    this.dispose();
  }
}
