/** Derives the site's menu from the guide's table of contents, `docs/README.md`. */

import { posix } from 'node:path';

import { linksIn } from './pages.ts';

/** A page or a group of pages, in the form of VitePress's sidebar. */
export interface MenuItem {
  /** HTML. */
  readonly text: string;
  readonly link?: string;
  readonly items?: readonly MenuItem[];
  readonly collapsed?: boolean;
}

const CONTENTS = 'docs/index.md';

/**
 * Returns a group for each section of the contents, with a subgroup for each row of a table.
 *
 * A page appears once, under its title, where a list or a table first links to it. The index of a
 * folder brings that folder's pages.
 */
export function menuOf(pages: ReadonlyMap<string, string>): MenuItem[] {
  const listed = new Set<string>();
  const textOf = (path: string): string => {
    const text = pages.get(path);
    if (text === undefined) throw new Error(`The menu links to ${path}, which is not a page`);
    return text;
  };
  const itemsOf = (folder: string, markdown: string): MenuItem[] =>
    linksIn(markdown).flatMap((link) => {
      const path = posix.join(folder, link);
      if (listed.has(path) || !path.startsWith(`${folder}/`)) return [];
      listed.add(path);
      const item = { text: titleOf(textOf(path)), link: `/${path}` };
      if (posix.basename(path) !== 'index.md') return [item];
      return [{ ...item, collapsed: true, items: itemsOf(posix.dirname(path), textOf(path)) }];
    });
  const itemsOfLine = (line: string): MenuItem[] => {
    // In running text, a link to a part of a page is a remark, and the page is listed elsewhere.
    if (/^[a-z].*\.md#/i.test(line)) return [];
    const items = itemsOf('docs', line);
    const subject = /^\| ([^|,]+)/.exec(line)?.[1];
    if (subject === undefined || items.length < 2) return items;
    const text = subject.trim().replace(/^./, (letter) => letter.toUpperCase());
    return [{ text, collapsed: true, items }];
  };
  return textOf(CONTENTS)
    .split(/^(?=## )/m)
    .map((section) => ({ text: titleOf(section), items: section.split('\n').flatMap(itemsOfLine) }))
    .filter(({ items }) => items.length > 0);
}

function titleOf(markdown: string): string {
  const title = /^#+ (.+)/m.exec(markdown)?.[1];
  if (title === undefined) throw new Error(`A page has no title: ${markdown.slice(0, 80)}`);
  return title.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
