/** Splits JSON into objects and members, without rounding a number or reordering a key. */

import { lineEndsIn, RECORD_LENGTH_MAX, refused } from './terms.ts';

/** An object, and the line that it begins on. Each value is its JSON text. */
export interface JsonObject {
  readonly line: number;
  readonly members: readonly (readonly [key: string, json: string])[];
}

/** Yields, in groups, the objects of JSON Lines or of a JSON array. */
export async function* jsonObjects(
  source: AsyncIterable<string>,
): AsyncGenerator<readonly JsonObject[]> {
  const scanner = new Scanner();
  for await (const text of source) yield scanner.push(text);
  scanner.finish();
}

/** Finds where objects and their members end. `JSON.parse` then checks each object. */
class Scanner {
  #line = 1;
  #isAfterReturn = false;
  #isInArray = false;
  /** The part of the current object that earlier pieces had. */
  #text = '';
  /** The offsets of the colons and commas of the current object. */
  #cuts: number[] = [];
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  push(piece: string): readonly JsonObject[] {
    const objects: JsonObject[] = [];
    let start = 0;
    for (let at = 0; at < piece.length; at++) {
      const character = piece.charAt(at);
      if (this.#depth === 0) {
        start = at;
        this.#between(character);
      } else if (this.#isEscaped) this.#isEscaped = false;
      else if (character === '"') this.#isInString = !this.#isInString;
      else if (this.#isInString) {
        if (character < ' ') throw this.#malformed();
        this.#isEscaped = character === '\\';
      } else if (character === '{' || character === '[') this.#depth++;
      else if (character === '}' || character === ']') {
        if (--this.#depth === 0) objects.push(this.#object(piece.slice(start, at + 1)));
      } else if (this.#depth === 1 && (character === ':' || character === ','))
        this.#cuts.push(this.#text.length + at - start);
    }
    if (this.#depth > 0) this.#text += piece.slice(start);
    if (this.#text.length > RECORD_LENGTH_MAX)
      throw refused(`the object on line ${this.#line} has more than 15 MiB, or is not closed`);
    return objects;
  }

  finish(): void {
    if (this.#depth > 0) throw refused(`the object on line ${this.#line} is not closed`);
    if (this.#isInArray) throw refused('the array is not closed. Is the file cut off?');
  }

  #between(character: string): void {
    if (character === '{') this.#depth = 1;
    else if (character === (this.#isInArray ? ']' : '[')) this.#isInArray = !this.#isInArray;
    else if (character === '\r' || (character === '\n' && !this.#isAfterReturn)) this.#line++;
    else if (!/[\s,]/.test(character))
      throw refused(
        `line ${this.#line} has something else than a JSON object. Each row must be an object, ` +
          'such as {"a": 1}. If the file is CSV, use --format csv',
      );
    this.#isAfterReturn = character === '\r';
  }

  #object(end: string): JsonObject {
    const text = this.#text + end;
    const cuts = [0, ...this.#cuts, text.length - 1];
    const part = (at: number): string => text.slice((cuts[at] ?? 0) + 1, cuts[at + 1]).trim();
    try {
      JSON.parse(text);
    } catch {
      throw this.#malformed();
    }
    const members: [string, string][] = [];
    for (let at = 0; at + 2 < cuts.length; at += 2)
      members.push([JSON.parse(part(at)) as string, part(at + 1)]);
    const line = this.#line;
    this.#line += lineEndsIn(text);
    this.#text = '';
    this.#cuts = [];
    return { line, members };
  }

  #malformed(): Error {
    return refused(`the object on line ${this.#line} is not valid JSON`);
  }
}
