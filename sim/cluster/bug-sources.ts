import { readFileSync } from 'node:fs';

import { SIDECAR_BUGS } from '../sidecar/bugs.ts';
import { BUGS, type Edit } from './bugs.ts';

/** The deliberate bugs of all simulators that edit the source, by name. */
export const ALL_BUGS: Readonly<Record<string, readonly Edit[]>> = { ...BUGS, ...SIDECAR_BUGS };

/**
 * Returns the edited text of each file that `edits` change, by its URL.
 *
 * @throws if a file does not have the text of an edit exactly once
 */
export function editedSources(edits: readonly Edit[]): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  for (const [file, right, wrong] of edits) {
    const url = new URL(`../../src/${file}`, import.meta.url);
    const parts = (sources.get(url.href) ?? readFileSync(url, 'utf8')).split(right);
    if (parts.length !== 2) throw new Error(`${file} must have this once: ${right}`);
    sources.set(url.href, parts.join(wrong));
  }
  return sources;
}
