// Tier: long

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { test } from 'node:test';

import { AREAS } from '../../scripts/areas.ts';
import { ROOT } from '../../scripts/root.ts';
import { readPage } from '../../src/cli/help/manual.ts';
import { readPages } from './pages.ts';

const pages = new Map(readPages().map(({ path, prose }) => [path, prose]));

/** The manual, without the folders that have their own index, and without forwarding files. */
const manual = [...pages]
  .filter(([path]) => /^docs\/(?!internals\/|runbook\/)/.test(path))
  .filter(([, prose]) => !prose.startsWith('This page has moved'))
  .map(([path]) => path);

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

test('each area has a README', () => {
  const missing = AREAS.filter((area) => !pages.has(`src/${area}/README.md`));
  assert.deepEqual(missing, []);
});

test('each source file that a README names exists, from its folder or from the root', () => {
  const readmes = [...pages].filter(([path]) => /^(?:src|sim|test)\/.*README\.md$/.test(path));
  const missing = readmes.flatMap(([path, prose]) =>
    [...prose.matchAll(/`([a-z\d./-]+\.ts)`/g)]
      .filter(([, file = '']) => !existsSync(join(ROOT, file)))
      .filter(([, file = '']) => !existsSync(join(ROOT, dirname(path), file)))
      .map(([name]) => `${path} ${name}`),
  );
  assert.deepEqual(missing, []);
});

test('the table of contents lists each page', () => {
  const contents = pages.get('docs/README.md') ?? '';
  const unlisted = manual.filter((path) => !contents.includes(`(${relative('docs', path)})`));
  assert.deepEqual(unlisted, ['docs/README.md']);
});

test('quorlite help finds each page by its file name, and by a link from another folder', () => {
  for (const path of manual) {
    const title = /^# .*/m.exec(pages.get(path) ?? '')?.[0] ?? assert.fail(path);
    for (const topic of [basename(path), path.replace('docs', '..')])
      assert.equal(readPage(topic)?.split('\n')[0], title, topic);
  }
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
