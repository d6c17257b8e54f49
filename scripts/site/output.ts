/** Completes and checks the generated HTML. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';

import { listFiles } from '../files.ts';

/** Stands for the site's host while links are resolved. */
const ORIGIN = 'https://site.invalid';

/** An old page, and the relative links to the new places of that page and of its sections. */
export interface Forward {
  readonly path: string;
  readonly link: string;
  readonly sections: Readonly<Record<string, string>>;
}

/**
 * Writes the page that forwards from the Markdown file `path` to `link`.
 *
 * A reader's anchor leads to its section's new place, if `sections` has that. Otherwise the anchor
 * is kept if the new page has it, or else the anchor of `link` applies.
 */
export function writeForward(site: string, { path, link, sections }: Forward): void {
  const href = hrefOf(link);
  const hrefs = Object.entries(sections).map(([anchor, place]) => [anchor, hrefOf(place)]);
  const file = href.replace(/#.*/, '');
  const anchors = anchorsIn(readFileSync(join(site, posix.dirname(path), file), 'utf8'));
  const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="robots" content="noindex">
<link rel="icon" href="data:,">
<title>This page has moved</title>
<noscript><meta http-equiv="refresh" content="0; url=${href}"></noscript>
<p>This page has <a href="${href}">moved</a>.</p>
<script>
const anchor = location.hash.slice(1);
const target = new URL(document.links[0].href);
if (${JSON.stringify(anchors)}.includes(anchor)) target.hash = anchor;
location.replace(new Map(${JSON.stringify(hrefs)}).get(anchor) ?? target);
</script>
</html>
`;
  mkdirSync(join(site, posix.dirname(path)), { recursive: true });
  writeFileSync(join(site, path.replace(/\.md$/, '.html')), html);
}

/**
 * Describes each link to a missing file or anchor, and each resource on another host.
 *
 * `base` is the URL path of the folder `site`. VitePress's own check of links ignores anchors.
 */
export function findBrokenLinks(site: string, base: string): string[] {
  const files = new Map(
    listFiles(site).map((path) => {
      const html = path.endsWith('.html') ? readFileSync(join(site, path), 'utf8') : '';
      return [base + path, { html, anchors: anchorsIn(html) }];
    }),
  );
  const faultOf = (tag: string, url: URL): string | null => {
    if (url.protocol === 'data:') return null;
    if (url.origin !== ORIGIN) return tag === 'a' ? null : 'loads from another host';
    const target = files.get(decodeURIComponent(url.pathname).replace(/\/$/, '/index.html'));
    if (target === undefined) return 'links to a missing file';
    const anchor = decodeURIComponent(url.hash.slice(1));
    return anchor === '' || target.anchors.includes(anchor) ? null : 'links to a missing anchor';
  };
  const broken: string[] = [];
  for (const [path, { html }] of files) {
    for (const [, tag = '', link = ''] of html.matchAll(/<(\w+)[^<>]* (?:href|src)="(.*?)"/g)) {
      const url = URL.parse(link, ORIGIN + path);
      const fault = url === null ? 'has a malformed link' : faultOf(tag, url);
      if (fault !== null) broken.push(`${path} ${fault}: ${link}`);
    }
  }
  return broken;
}

function hrefOf(link: string): string {
  return link.replace(/\.md(?=#|$)/, '.html').replace(/README\.html/, 'index.html');
}

function anchorsIn(html: string): string[] {
  return [...html.matchAll(/<\w[^<>]* id="(.+?)"/g)].map(([, id = '']) => id);
}
