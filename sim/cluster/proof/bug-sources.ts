import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

import { SIDECAR_BUGS } from '../../sidecar/bugs.ts';
import type { Bug, Edit } from '../bug.ts';
import { BUGS } from '../bugs.ts';

/** The deliberate bugs of all simulators that edit the source, by name. */
export const ALL_BUGS: Readonly<Record<string, Bug>> = { ...BUGS, ...SIDECAR_BUGS };

/** Returns the bug with a name. @throws if there is none */
export function bugNamed(name: string): Bug {
  const bug = ALL_BUGS[name];
  if (bug === undefined) throw new RangeError(`There is no deliberate bug "${name}".`);
  return bug;
}

/**
 * Returns the edited text of each file that `edits` change, by its URL.
 *
 * @throws if a file does not have the text of an edit exactly once
 */
export function editedSources(edits: readonly Edit[]): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  for (const [file, right, wrong] of edits) {
    const url = sourceUrl(file);
    const parts = (sources.get(url.href) ?? readFileSync(url, 'utf8')).split(right);
    if (parts.length !== 2) throw new Error(`${file} must have this once: ${right}`);
    sources.set(url.href, parts.join(wrong));
  }
  return sources;
}

/** Returns the URL of a file under `src`. */
export function sourceUrl(file: string): URL {
  return new URL(`../../../src/${file}`, import.meta.url);
}

/** Makes later imports of these URLs load these texts. */
export function replaceSources(sources: ReadonlyMap<string, string>): void {
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      const source = sources.get(url);
      return source === undefined ? loaded : { ...loaded, source };
    },
  });
}
