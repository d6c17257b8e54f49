// Tier: long

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { test } from 'node:test';

import { AREAS } from '../../scripts/areas.ts';
import { FORWARDS, MOVES, writeMovedPages } from '../../scripts/moved-pages.ts';
import { ROOT } from '../../scripts/root.ts';
import { readPage } from '../../src/cli/help/manual.ts';
import { readPages } from './pages.ts';

writeMovedPages();

const pages = new Map(readPages().map(({ path, prose }) => [path, prose]));

/** The manual, without the folders that have their own index, and without forwarding files. */
const manual = [...pages]
  .filter(([path]) => /^docs\/(?!internals\/|runbook\/)/.test(path))
  .filter(([path]) => !FORWARDS.has(path))
  .map(([path]) => path);

test('each relative link leads to a file and a heading that exist', () => {
  const broken: string[] = [];
  for (const [path, prose] of pages) {
    for (const [link, file = '', anchor] of prose.matchAll(
      /\]\((?!https?:)([^)#]*)(?:#(.*?))?\)/g,
    )) {
      const target = file === '' ? path : join(dirname(path), file);
      const hasAnchor = anchor === undefined || anchorsOf(target).includes(anchor);
      const isPresent = existsSync(join(ROOT, target)) && !FORWARDS.has(target);
      if (!hasAnchor || !isPresent) broken.push(`${path} ${link}`);
    }
  }
  assert.deepEqual(broken, []);
});

test('each released page and anchor still exists, or its page forwards to another', () => {
  const released = readFileSync(join(import.meta.dirname, 'released-links.txt'), 'utf8');
  const broken: string[] = [];
  for (const line of released.trim().split('\n')) {
    const [path = '', ...anchors] = line.split(' ');
    const isPrinted = [path, basename(path)].every((topic) => /^# /m.test(readPage(topic) ?? ''));
    if (!pages.has(path) || !isPrinted) broken.push(path);
    if (FORWARDS.has(path)) continue;
    const lost = anchors.filter((anchor) => !anchorsOf(path).includes(anchor));
    broken.push(...lost.map((anchor) => `${path}#${anchor}`));
  }
  assert.deepEqual(broken, []);
});

test('each page and section that has moved leads to a page and a heading that exist', () => {
  const broken = MOVES.filter(({ path, link }) => {
    const [file = '', anchor] = link.split('#');
    const target = join(dirname(path), file);
    const hasAnchor = anchor === undefined || anchorsOf(target).includes(anchor);
    return !FORWARDS.has(path) || !pages.has(target) || FORWARDS.has(target) || !hasAnchor;
  });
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

/** The anchors that GitHub creates for a page's headings, and those that former headings left. */
function anchorsOf(path: string): readonly string[] {
  const prose = pages.get(path) ?? '';
  const former = [...prose.matchAll(/<a id="(.+?)"><\/a>/g)].map(([, id = '']) => id);
  const present = [...prose.matchAll(/^#+ (.*)/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
  return [...present, ...former];
}
