// Tier: long

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { readPages } from './pages.ts';

const pages = new Map(readPages().map(({ path, prose }) => [path, prose]));

test('each relative link leads to a file and a heading that exist', () => {
  const broken: string[] = [];
  for (const [path, prose] of pages) {
    for (const [link, file = '', anchor] of prose.matchAll(
      /\]\((?!https?:)([^)#]*)(?:#(.*?))?\)/g,
    )) {
      const target = file === '' ? path : join(dirname(path), file);
      const hasAnchor = anchor === undefined || anchorsOf(target).includes(anchor);
      if (!hasAnchor || !existsSync(join(ROOT, target))) broken.push(`${path} ${link}`);
    }
  }
  assert.deepEqual(broken, []);
});

test('each source file mentioned in the documentation exists', () => {
  const missing = [...pages].flatMap(([path, prose]) =>
    [...prose.matchAll(/`((?:src|sim|test|scripts|bench)\/[\w./-]+)`/g)]
      .filter(([, file = '']) => !existsSync(join(ROOT, file)))
      .map(([name]) => `${path} ${name}`),
  );
  assert.deepEqual(missing, []);
});

test('the table of contents lists each page', () => {
  const contents = pages.get('docs/README.md') ?? '';
  const unlisted = [...pages.keys()].filter(
    (path) => dirname(path) === 'docs' && !contents.includes(`(${basename(path)})`),
  );
  assert.deepEqual(unlisted, ['docs/README.md']);
});

/** The anchors that GitHub creates for the headings of a page. */
function anchorsOf(path: string): readonly string[] {
  return [...(pages.get(path) ?? '').matchAll(/^#+ (.*)/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}
