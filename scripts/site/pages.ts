/**
 * Collects the generator's input: the pages of `docs/`, and all that their links lead to.
 *
 * The site has the repository's layout. A linked file or folder becomes a page too, so that no
 * link depends on where the repository is hosted.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';

import { listFiles } from '../files.ts';
import { FORWARDS } from '../moved-pages.ts';

/** The input of a site. Paths are relative to the site's root. */
export interface SiteSources {
  /** Markdown, by its path. */
  readonly pages: ReadonlyMap<string, string>;
  readonly images: readonly string[];
}

/** Matches a fenced block, inline code, or the path of a relative link, which is group 3. */
const CODE_OR_LINK = /^ *(`{3,})[^]*?^ *\1$|(`+).+?\2|(?<=\]\()(?![a-z]+:)([^)#\s]+)/gm;

const IMAGE = /\.(?:png|svg)$/;

const HIGHLIGHTED = /(?<=\.)(?:html|json|proto|toml|ts|yaml)$/;

/** Reads the site's sources from the repository at `root`. Throws if a link leads to no file. */
export function collectSources(root: string): SiteSources {
  const pages = new Map<string, string>();
  const images: string[] = [];
  const manual = listFiles(root, 'docs').filter(
    (path) => path.endsWith('.md') && !FORWARDS.has(path),
  );
  // The loop also visits the paths that it adds.
  const paths = new Set(['README.md', ...manual]);
  for (const path of paths) {
    if (IMAGE.test(path)) {
      images.push(path);
      continue;
    }
    const page = replaceLinks(markdownOf(root, path), (link) => {
      const target = posix.join(posix.dirname(path), link).replace(/\/$/, '');
      const found = statSync(join(root, target), { throwIfNoEntry: false });
      if (found === undefined || target.startsWith('..'))
        throw new Error(`${path} links to ${link}, which is not in the repository`);
      paths.add(target);
      return `./${posix.relative(posix.dirname(path), sitePathOf(root, target))}`;
    });
    pages.set(sitePathOf(root, path), page);
  }
  return { pages, images };
}

/** Returns the paths of the relative links in `markdown`, without their anchors. */
export function linksIn(markdown: string): string[] {
  return [...markdown.matchAll(CODE_OR_LINK)].flatMap((match) => match[3] ?? []);
}

function replaceLinks(markdown: string, replace: (link: string) => string): string {
  return markdown.replaceAll(CODE_OR_LINK, (code, _fence, _ticks, link?: string) =>
    link === undefined ? code : replace(link),
  );
}

function sitePathOf(root: string, path: string): string {
  const { dir, base } = posix.parse(path);
  if (base === 'README.md') return posix.join(dir, 'index.md');
  if (base.endsWith('.md') || IMAGE.test(base)) return path;
  if (statSync(join(root, path)).isDirectory()) return `${path}-folder.md`;
  // The generator's router takes a name with an extension for a download.
  return posix.join(dir, `${base.replaceAll('.', '-')}.md`);
}

function markdownOf(root: string, path: string): string {
  if (statSync(join(root, path)).isDirectory()) return folderPage(root, path);
  const text = readFileSync(join(root, path), 'utf8');
  if (path.endsWith('.md')) return text;
  const language = path.endsWith('.mjs') ? 'js' : (HIGHLIGHTED.exec(path)?.[0] ?? 'text');
  const longestTicks = Math.max(2, ...(text.match(/`+/g) ?? []).map((ticks) => ticks.length));
  const fence = '`'.repeat(longestTicks + 1);
  return `# ${path}\n\n${fence}${language}\n${text.trimEnd()}\n${fence}\n`;
}

/** Lists only what Git tracks, because a checkout can have secrets, as in `deploy/docker/.env`. */
function folderPage(root: string, path: string): string {
  const tracked = execFileSync('git', ['ls-files', '-z'], { cwd: join(root, path) });
  const files = tracked.toString().split('\0').slice(0, -1);
  const items = files.map((file) => `- [${file}](${posix.basename(path)}/${file})\n`);
  return `# ${path}/\n\n${items.join('')}`;
}
