/**
 * A small cache by text, which is emptied when it is full. Finding the same text as the last time
 * takes one comparison, which is cheaper than the hash of a text that has just been decoded.
 */
export class Recent<Value> {
  readonly #values = new Map<string, Value>();
  readonly #sizeMax: number;
  #lastText = '';
  #lastValue: Value | undefined;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get(text: string): Value | undefined {
    if (text === this.#lastText) return this.#lastValue;
    this.#lastText = text;
    this.#lastValue = this.#values.get(text);
    return this.#lastValue;
  }

  set(text: string, value: Value): void {
    if (this.#values.size >= this.#sizeMax) this.#values.clear();
    this.#values.set(text, value);
    this.#lastText = text;
    this.#lastValue = value;
  }
}
