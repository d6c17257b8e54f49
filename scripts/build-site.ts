// npm run docs: builds the manual's site in site/dist/html. A broken link or anchor fails.
//
//   npm run docs -- --serve             then serves the site on this machine
//   npm run docs -- --base /quorlite/   for a site that is not at the root of its host

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';

import { FORWARDS, movedSectionsOf } from './moved-pages.ts';
import { ROOT } from './root.ts';
import { menuOf } from './site/menu.ts';
import { findBrokenLinks, writeForward } from './site/output.ts';
import { type SiteSources, collectSources } from './site/pages.ts';
import { serveSite } from './site/serve.ts';

const SITE = join(ROOT, 'site');
const INPUT = join(SITE, 'dist/pages');
const OUTPUT = join(SITE, 'dist/html');
const VITEPRESS = 'node_modules/vitepress/bin/vitepress.js';
const PORT = 4173;

try {
  const { values } = parseArgs({
    options: { base: { type: 'string', default: '/' }, serve: { type: 'boolean', default: false } },
  });
  build(values.base);
  console.log('✔ The site is in site/dist/html.');
  if (values.serve) (await serveSite(OUTPUT, values.base, PORT)).printUrls();
  else console.log('To read it, run: npm run docs -- --serve');
} catch (error) {
  if (!(error instanceof Error)) throw error;
  console.error(`✖ Cannot build the site: ${error.message}`);
  process.exitCode = 1;
}

function build(base: string): void {
  if (!/^\/(?:[\w.~-]+\/)*$/.test(base))
    throw new Error('--base must be a path that begins and ends with a slash, such as /quorlite/');
  const sources = collectSources(ROOT);
  rmSync(join(SITE, 'dist'), { recursive: true, force: true });
  writeInput(sources, base);
  installGenerator();
  execFileSync(process.execPath, [VITEPRESS, 'build'], { cwd: SITE, stdio: 'inherit' });
  for (const [path, link] of FORWARDS)
    writeForward(OUTPUT, { path, link, sections: movedSectionsOf(path) });
  const broken = findBrokenLinks(OUTPUT, base);
  if (broken.length > 0) throw new Error(`links are broken\n${broken.join('\n')}`);
}

function writeInput({ pages, images }: SiteSources, base: string): void {
  for (const [path, markdown] of pages) {
    mkdirSync(dirname(join(INPUT, path)), { recursive: true });
    writeFileSync(join(INPUT, path), markdown);
  }
  for (const path of images) cpSync(join(ROOT, path), join(INPUT, path));
  cpSync(join(ROOT, 'console/logo.svg'), join(INPUT, 'public/logo.svg'));
  writeFileSync(join(SITE, 'dist/settings.json'), JSON.stringify({ base, menu: menuOf(pages) }));
}

/** Installs the packages of `site/`, unless they were installed from the same lock file. */
function installGenerator(): void {
  const lock = readFileSync(join(SITE, 'package-lock.json'));
  const installed = join(SITE, 'node_modules/.installed-lock.json');
  if (existsSync(installed) && readFileSync(installed).equals(lock)) return;
  const args = ['ci', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund'];
  execFileSync('npm', args, { cwd: SITE, stdio: 'inherit' });
  writeFileSync(installed, lock);
}
