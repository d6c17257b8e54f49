/**
 * The pages of the manual that have moved since a release.
 *
 * Messages, alerts and bookmarks still name the old paths. So the site and the packages have a page
 * there that forwards to the new place. Git ignores those pages.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';

import { ROOT } from './root.ts';

/** A page or a section that has moved. */
export interface Move {
  /** The old path in the repository. */
  readonly path: string;
  /** The old anchor, or null for the page as a whole. */
  readonly anchor: string | null;
  /** The new place, relative to the old page. */
  readonly link: string;
}

/** Each line of the table has an old and a new place, both within `docs/`. */
export const MOVES: readonly Move[] = readFileSync(join(ROOT, 'scripts/moved-pages.txt'), 'utf8')
  .trim()
  .split('\n')
  .map(moveOf);

/** The relative link to the new place, by each old path in the repository. */
export const FORWARDS: ReadonlyMap<string, string> = new Map(
  MOVES.filter(({ anchor }) => anchor === null).map(({ path, link }) => [path, link]),
);

/** Returns the relative link to the new place of each listed section of an old page, by anchor. */
export function movedSectionsOf(path: string): Record<string, string> {
  const sections: Record<string, string> = {};
  for (const move of MOVES)
    if (move.path === path && move.anchor !== null) sections[move.anchor] = move.link;
  return sections;
}

/** Writes the forwarding pages below `root`, in the form that `quorlite help` follows. */
export function writeMovedPages(root: string = ROOT): void {
  for (const [path, link] of FORWARDS) {
    const file = join(root, path);
    const text = `This page has moved to [${link.replace(/#.*/, '')}](${link}).\n`;
    // A test may be reading the page.
    if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
}

function moveOf(line: string): Move {
  const [, page, anchor = null, to] = /^([^ #]+)(?:#(\S+))? (\S+)$/.exec(line) ?? [];
  if (page === undefined || to === undefined)
    throw new Error(`scripts/moved-pages.txt has a malformed line: ${line}`);
  return { path: `docs/${page}`, anchor, link: posix.relative(posix.dirname(page), to) };
}
