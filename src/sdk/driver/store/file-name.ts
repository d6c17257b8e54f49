import { unescape } from 'node:querystring';

/** What the name of a database says; see https://www.sqlite.org/uri.html. */
export interface FileName {
  readonly path: string;
  readonly parameters: URLSearchParams;
  /** False for a database that is temporary or in memory. */
  readonly isFile: boolean;
}

const URI = /^file:(?:\/\/[^/]*)?([^?#]*)([^#]*)/;

/** Parses a path, or a URI that begins with `file:`. */
export function parseFileName(name: string): FileName {
  const [, escaped, query] = URI.exec(name) ?? [];
  const path = escaped === undefined ? name : unescape(escaped);
  const parameters = new URLSearchParams(query);
  const isFile = path !== '' && path !== ':memory:' && parameters.get('mode') !== 'memory';
  return { path, parameters, isFile };
}
