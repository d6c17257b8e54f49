// The settings of VitePress. scripts/build-site.ts first writes the pages and the menu to dist/.

import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';

import { base, menu } from '../dist/settings.json';

export default defineConfig({
  title: 'quorlite',
  description: 'Keeps a SQLite database alive on several machines',
  base,
  srcDir: 'dist/pages',
  outDir: 'dist/html',
  cacheDir: 'dist/cache',
  head: [['link', { rel: 'icon', href: `${base}logo.svg` }]],
  metaChunk: true,
  // During a navigation, prefetching would resolve the old page's links against the new address.
  router: { prefetchLinks: false },
  // Pages enter the search index in one order, so that the same sources give the same bytes.
  buildConcurrency: 1,
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    anchor: { slugify: (title) => slug(title) },
    // Braces are text, as on GitHub: neither attributes nor Vue's expressions.
    attrs: { disable: true },
    config: escapeBraces,
  },
  // The search index is one large chunk, which loads when a reader opens the search.
  vite: { build: { chunkSizeWarningLimit: 3000 } },
  themeConfig: {
    logo: '/logo.svg',
    nav: [
      { text: 'Guide', link: '/docs/' },
      { text: 'Changelog', link: '/CHANGELOG' },
    ],
    sidebar: menu,
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        disableQueryPersistence: true,
        _render: (source, env, markdown) =>
          env.relativePath.startsWith('docs/') ? markdown.render(source, env) : '',
        // VitePress sends these functions to the browser as text, so they may use no outer name.
        miniSearch: {
          options: {
            processTerm: (word) =>
              /^(?:a|an|do|how|i|my|the|to)$/i.test(word) ? null : word.toLowerCase(),
          },
          searchOptions: {
            boostDocument: (url) => {
              if (url.includes('/guide/')) return 2;
              return url.includes('/internals/') ? 0.3 : 1;
            },
          },
        },
      },
    },
  },
});

function escapeBraces({ renderer }) {
  for (const name of ['text', 'code_inline']) {
    const render = renderer.rules[name];
    renderer.rules[name] = (...args) => render(...args).replaceAll('{', '&#123;');
  }
}
