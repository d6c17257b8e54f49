import { QuorliteError } from '../../../base/pure/errors.ts';
import { lastValueOf } from '../../options/repeats.ts';

/** A parsed Go-style command line. */
export interface GoArguments {
  readonly flags: ReadonlyMap<string, string>;
  readonly rest: readonly string[];
}

/**
 * Parses `-name value` and `-name=value`, with one or two hyphens. A boolean flag (see `isSwitch`)
 * takes a value only after `=`. Parsing stops at the first argument that is not a flag.
 *
 * @throws {QuorliteError} `configuration` when a value is missing
 */
export function parseArguments(
  given: readonly string[],
  isSwitch: (name: string) => boolean,
): GoArguments {
  const flags = new Map<string, string>();
  let at = 0;
  for (; at < given.length; at++) {
    const [, name, value] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(given[at] ?? '') ?? [];
    if (name === undefined) break;
    const next = value ?? (isSwitch(name) ? 'true' : given[++at]);
    if (next === undefined) {
      throw new QuorliteError('configuration', `Cannot use -${name}: it needs a value`);
    }
    flags.set(name, lastValueOf(`-${name}`, flags.get(name), next));
  }
  return { flags, rest: given.slice(given[at] === '--' ? at + 1 : at) };
}
