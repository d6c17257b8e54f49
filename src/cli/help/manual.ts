import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

import { packageFile } from '../../base/system/package-files.ts';

/** The whole text of a file that remains where an earlier release had a page. */
const MOVED = /^This page has moved to \[.*\]\((.*)\)\.\s*$/;

/** A line that a browser does not show: a comment, or the anchors of former headings. */
const HIDDEN = /^(?:<!--.*-->|<a id=.*<\/a>)\n\n?/gm;

/**
 * Returns a page of the package's manual as Markdown, or null if there is no such page. `topic` is
 * the page's name with or without its folder, an alert's name, or a link as pages write it, such as
 * `../guide/clones.md#move`.
 */
export function readPage(topic: string): string | null {
  const folder = fileURLToPath(packageFile('docs'));
  const name = topic.replace(/^(?:docs|\.\.)\//, '').replace(/(?:\.md)?(?:#.*|\.)?$/, '.md');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const paths = files.map((file) => file.replaceAll(sep, '/'));
  const page = paths.includes(name) ? name : paths.find((path) => path.endsWith(`/${name}`));
  if (page === undefined) return null;
  const text = readFileSync(join(folder, page), 'utf8');
  const movedTo = MOVED.exec(text)?.[1];
  return movedTo === undefined ? text.replaceAll(HIDDEN, '') : readPage(movedTo);
}

/** Returns the file names of the manual's pages, without those that have moved. */
export function listPages(): string[] {
  const folder = fileURLToPath(packageFile('docs'));
  const pages = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(({ name }) => name.endsWith('.md'))
    .filter(({ parentPath, name }) => !MOVED.test(readFileSync(join(parentPath, name), 'utf8')));
  return [...new Set(pages.map(({ name }) => name))];
}
