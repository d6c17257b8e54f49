import { parseDuration } from './duration.ts';
import { messageOf, QuorliteError } from './errors.ts';
import { parseJsonFile } from './json-file.ts';

/** Environment variables. */
export type Environment = Readonly<Record<string, string | undefined>>;

type Values = Readonly<Record<string, unknown>>;

/** The location of a value: its file, then the names of the nested fields that lead to it. */
type Place = readonly [file: string, ...fields: string[]];

/**
 * Reads and validates an object in a JSON configuration file. Fields are read by name, and `finish`
 * rejects any that were not read. Errors name the file, the field and the expected value.
 */
export class Fields {
  readonly #values: Values;
  /** Where this object is, for error messages. */
  readonly #place: Place;
  readonly #environment: Environment;
  readonly #taken = new Set<string>();

  constructor(values: unknown, place: Place, environment: Environment) {
    this.#place = place;
    this.#environment = environment;
    if (!isObject(values)) throw invalid(place, 'it must be an object');
    this.#values = values;
  }

  /**
   * Parses the JSON returned by `read`. Unquoted environment variables, as in `"port": $PORT`, are
   * expanded before parsing. Error messages omit the file's contents, which may include passwords.
   */
  static parse(read: () => string, file: string, environment: Environment): Fields {
    let text: string;
    try {
      text = read();
    } catch (error) {
      throw invalid([file], messageOf(error));
    }
    const json = text.replaceAll(
      /"(?:[^"\\]|\\.)*"|\$(?:\{(\w+)\}|(\w+))/g,
      (found, braced?: string, plain?: string) => environment[braced ?? plain ?? ''] ?? found,
    );
    try {
      return new Fields(parseJsonFile(json), [file], environment);
    } catch (error) {
      if (error instanceof QuorliteError) throw error;
      throw invalid([file], messageOf(error));
    }
  }

  /** Throws unless the `version` field is 1 or absent. */
  version(): void {
    if ((this.#take('version') ?? 1) !== 1) throw this.refusal('version', 'it must be 1');
  }

  /**
   * Reads a string and expands the environment variables `$NAME` and `${NAME}` in it. `missing` is
   * the default value; without a default, the field is required.
   */
  text(name: string, missing?: string): string {
    const value = this.#take(name) ?? missing ?? '';
    if (typeof value !== 'string') throw this.refusal(name, 'it must be a string');
    const text = this.#expand(name, value);
    if (text === '' && missing === undefined) throw this.refusal(name, 'it is missing');
    return text;
  }

  /** Reads a boolean, which defaults to false. */
  flag(name: string): boolean {
    const value = this.#take(name) ?? false;
    if (typeof value !== 'boolean') throw this.refusal(name, 'it must be true or false');
    return value;
  }

  /** Reads a positive duration such as `1h30m` and returns it in milliseconds. */
  duration(name: string, missing?: string): number {
    const milliseconds = parseDuration(this.text(name, missing)) ?? 0;
    if (milliseconds > 0) return milliseconds;
    throw this.refusal(name, 'it must be a duration such as 30s, 5m or 1h30m');
  }

  /**
   * Reads a duration, given as a string such as `200ms` or as a number of nanoseconds. Returns
   * whole milliseconds, or the default `missing` if the field is absent or rounds to zero.
   */
  milliseconds(name: string, missing: number): number {
    const value = this.#take(name);
    if (value === undefined) return missing;
    const ms = typeof value === 'string' ? parseDuration(value) : Number(value) / 1e6;
    if (ms !== null && ms >= 0) return Math.round(ms) || missing;
    throw this.refusal(name, 'it must be a duration such as "200ms", or a number of nanoseconds');
  }

  /** Reads a non-negative integer. `missing` is the default. */
  count(name: string, missing: number): number {
    const value = this.#take(name) ?? missing;
    if (Number.isInteger(value) && Number(value) >= 0) return Number(value);
    throw this.refusal(name, 'it must be a non-negative integer');
  }

  /** Reads a port, given as a number or as a string that may contain variables. */
  port(name: string, missing: number): number {
    const value = this.#take(name) ?? missing;
    const port = typeof value === 'string' ? Number(this.#expand(name, value)) : value;
    if (Number.isInteger(port) && Number(port) > 0 && Number(port) < 65_536) return Number(port);
    throw this.refusal(name, 'it must be a number from 1 to 65535');
  }

  /** Reads a string or a non-empty list of strings. Returns null if the field is absent. */
  texts(name: string): readonly string[] | null {
    const value = this.#take(name) ?? null;
    if (value === null) return null;
    const list: readonly unknown[] = Array.isArray(value) ? value : [value];
    if (list.length > 0 && list.every((one) => typeof one === 'string'))
      return list.map((one) => this.#expand(name, one));
    throw this.refusal(name, 'it must be a list of strings, such as ["main"]');
  }

  /** Reads a nested object. It is required unless a default is given in `missing`. */
  fields(name: string, missing?: Values): Fields {
    return new Fields(this.#take(name) ?? missing, [...this.#place, name], this.#environment);
  }

  /** Whether the field exists. Does not mark it as read. */
  has(name: string): boolean {
    return Object.hasOwn(this.#values, name);
  }

  /** Whether the field is a number. Does not mark it as read. */
  isNumber(name: string): boolean {
    return typeof this.#values[name] === 'number';
  }

  /** Marks fields as read, so that they are accepted but have no effect. */
  ignore(...names: readonly string[]): void {
    for (const name of names) this.#take(name);
  }

  /** @throws {QuorliteError} `configuration` if the object has a field that was not read */
  finish(): void {
    const known = [...this.#taken];
    const unknown = Object.keys(this.#values).find((name) => !known.includes(name));
    if (unknown !== undefined)
      throw this.refusal(unknown, `there is no such field; valid fields are ${known.join(', ')}`);
  }

  /** Creates the error for an invalid field. */
  refusal(name: string, reason: string): QuorliteError {
    return invalid([...this.#place, name], reason);
  }

  #take(name: string): unknown {
    this.#taken.add(name);
    return this.#values[name];
  }

  #expand(name: string, text: string): string {
    return text.replaceAll(/\$(?:\{(\w+)\}|(\w+))/g, (_, braced?: string, plain?: string) => {
      const variable = braced ?? plain ?? '';
      const value = this.#environment[variable];
      if (value === undefined)
        throw this.refusal(name, `the environment variable ${variable} is not set`);
      return value;
    });
  }
}

function isObject(value: unknown): value is Values {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function invalid([file, ...fields]: Place, reason: string): QuorliteError {
  const field = fields.length === 0 ? '' : ` because of field ${fields.join('.')}`;
  return new QuorliteError('configuration', `Cannot use ${file}${field}: ${reason}`);
}
