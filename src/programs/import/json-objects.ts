/** Splits JSON into objects and members, without rounding a number or reordering a key. */

import { lineEndsIn, RECORD_LENGTH_MAX, refused } from './terms.ts';

/** An object, and the line that it begins on. Each value is its JSON text. */
export interface JsonObject {
  readonly line: number;
  readonly members: readonly (readonly [key: string, json: string])[];
}

const SPACE = 0x20;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Yields, in groups, the objects of JSON Lines or of a JSON array. */
export async function* jsonObjects(
  source: AsyncIterable<string>,
): AsyncGenerator<readonly JsonObject[]> {
  const scanner = new Scanner();
  for await (const text of source) yield scanner.push(text);
  scanner.finish();
}

/** Returns the content of a valid JSON string, and any other value as it is written. */
export function textOfJson(json: string): string {
  if (!json.startsWith('"')) return json;
  return json.includes('\\') ? (JSON.parse(json) as string) : json.slice(1, -1);
}

/** Finds where objects and their members end. `JSON.parse` then checks each object. */
class Scanner {
  #line = 1;
  #isAfterReturn = false;
  #isInArray = false;
  /** The part of the current object that earlier pieces had. */
  #text = '';
  /** The offsets of the opening brace, colons and commas of the current object. */
  #cuts: number[] = [0];
  #depth = 0;
  #isInString = false;
  /** Whether the last piece ended with the backslash of an escape. */
  #isEscaped = false;

  push(piece: string): readonly JsonObject[] {
    const objects: JsonObject[] = [];
    let start = 0;
    for (let at = 0; at < piece.length; at++) {
      if (this.#isInString) {
        at = this.#readString(piece, at);
        continue;
      }
      const character = piece.charAt(at);
      if (this.#depth === 0) {
        start = at;
        this.#between(character);
      } else if (character === '"') this.#isInString = true;
      else if (character === '{' || character === '[') this.#depth++;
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

  /** Returns the offset of the closing quote, or the length of the piece. */
  #readString(piece: string, from: number): number {
    let at = this.#isEscaped ? from + 1 : from;
    for (; at < piece.length; at++) {
      const code = piece.charCodeAt(at);
      if (code === QUOTE) break;
      if (code === BACKSLASH) at++;
      else if (code < SPACE) throw this.#malformed();
    }
    this.#isInString = at >= piece.length;
    this.#isEscaped = at > piece.length;
    return Math.min(at, piece.length);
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
    const cuts = this.#cuts;
    cuts.push(text.length - 1);
    const part = (at: number): string => text.slice((cuts[at] ?? 0) + 1, cuts[at + 1]).trim();
    try {
      JSON.parse(text);
    } catch {
      throw this.#malformed();
    }
    const members: [string, string][] = [];
    for (let at = 0; at + 2 < cuts.length; at += 2)
      members.push([textOfJson(part(at)), part(at + 1)]);
    const line = this.#line;
    this.#line += lineEndsIn(text);
    this.#text = '';
    this.#cuts = [0];
    return { line, members };
  }

  #malformed(): Error {
    return refused(`the object on line ${this.#line} is not valid JSON`);
  }
}
