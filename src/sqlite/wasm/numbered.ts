import { must } from '../../base/pure/assert.ts';

/** Objects that C code refers to by a small number. */
export class Numbered<T extends object> {
  readonly #values: (T | undefined)[] = [];
  readonly #free: number[] = [];

  /** Returns the number of `value`, which may be that of one deleted earlier. */
  add(value: T): number {
    const number = this.#free.pop() ?? this.#values.length;
    this.#values[number] = value;
    return number;
  }

  get(number: number): T {
    return must(this.#values[number], () => `SQLite used the unknown object ${number}`);
  }

  delete(number: number): void {
    this.#values[number] = undefined;
    this.#free.push(number);
  }
}
