import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';

import { type MenuItem, menuOf } from './menu.ts';
import { findBrokenLinks, writeForward } from './output.ts';
import { collectSources } from './pages.ts';

test('collectSources() makes a page of each linked file, but not of code or a moved page', (t) => {
  const code = '`[a](none)`\n```js\nlist[0](none)\n```\n';
  const { pages } = collectSources(
    folderOf(t, {
      'README.md': '# Home',
      'docs/a.md': `[\`unit\`](../a.service) [home](../README.md#home) ${code}`,
      'docs/clones.md': 'This page has moved to [a.md](a.md#part).',
      'a.service': '```\n[b](none)\n',
    }),
  );
  assert.deepEqual(Object.fromEntries(pages), {
    'index.md': '# Home',
    'docs/a.md': `[\`unit\`](./../a-service.md) [home](./../index.md#home) ${code}`,
    'a-service.md': '# a.service\n\n````text\n```\n[b](none)\n````\n',
  });
});

test('collectSources() leaves out the files of a folder that Git does not track', (t) => {
  const root = folderOf(t, { 'README.md': '[all](deploy/)', 'deploy/a': '', 'deploy/.env': '' });
  execFileSync('git', ['init', '--quiet'], { cwd: root });
  execFileSync('git', ['add', 'deploy/a'], { cwd: root });
  const paths = [...collectSources(root).pages.keys()];
  assert.deepEqual(paths, ['index.md', 'deploy-folder.md', 'deploy/a.md']);
});

test('collectSources() refuses a link to a missing file, or out of the repository', (t) => {
  for (const link of ['gone.md', '..']) {
    const root = folderOf(t, { 'README.md': `[a](${link})` });
    const message = `README.md links to ${link}, which is not in the repository`;
    assert.throws(() => collectSources(root), { message });
  }
});

test('menuOf() lists each page once, by section, row and folder', () => {
  const contents = `# Guide
See [a part](b.md#part).
1. [a](a.md) and [more](more/index.md)
## Next
| set up, by hand | [a](a.md), [b](b.md), [c](c.md) |
`;
  const pages = Object.entries({
    'docs/index.md': contents,
    'docs/more/index.md': '# More\n[c](../c.md) [d](d.md)',
    'docs/more/d.md': '# D',
    'docs/a.md': '# `<A>`',
    'docs/b.md': '# B',
    'docs/c.md': '# C',
  });
  assert.equal(outlineOf(menuOf(new Map(pages))), 'Guide(&lt;A> More(D)) Next(Set up(B C))');
});

test('findBrokenLinks() finds missing files and anchors, and resources of other hosts', (t) => {
  const good = ['/base/', '../index.html#top', '#own', 'https://example.com'];
  const bad = ['gone.html', '/index.html', '../#own'];
  const links = [...good, ...bad].map((link) => `<a href="${link}">`).join('');
  const site = folderOf(t, {
    'index.html': '<h1 id="top">',
    'docs/a.html': `<a id="own"></a>${links}<img alt="" src="//example.com/a.png">`,
  });
  assert.deepEqual(findBrokenLinks(site, '/base/'), [
    '/base/docs/a.html links to a missing file: gone.html',
    '/base/docs/a.html links to a missing file: /index.html',
    '/base/docs/a.html links to a missing anchor: ../#own',
    '/base/docs/a.html loads from another host: //example.com/a.png',
  ]);
});

test('writeForward() makes the old folder, and names the new page of each section', (t) => {
  const site = folderOf(t, { 'docs/guide/a.html': '' });
  const sections = { limits: '../reference/b.md#sizes' };
  writeForward(site, { path: 'docs/old/a.md', link: '../guide/a.md', sections });
  const html = readFileSync(join(site, 'docs/old/a.html'), 'utf8');
  assert.ok(html.includes('<a href="../guide/a.html">'));
  assert.ok(html.includes('["limits","../reference/b.html#sizes"]'));
});

function folderOf(t: TestContext, files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), 'quorlite-site-'));
  t.after(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

function outlineOf(menu: readonly MenuItem[]): string {
  return menu.map(({ text, items }) => (items ? `${text}(${outlineOf(items)})` : text)).join(' ');
}
