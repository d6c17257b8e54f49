/**
 * Preloaded into every Node process that a documentation example starts. It resolves imports of
 * `quorlite` to `src` (or to `dist` if QUORLITE_TEST_BUILT=1), and replaces the CLI's default ports
 * with the ports reserved for the test.
 */

import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

import { replacePorts } from './ports.ts';

const ROOT = new URL('../../', import.meta.url).href;
const firstPort = Number(process.env['DOCS_FIRST_PORT']);
const { exports } = JSON.parse(readFileSync(new URL('package.json', ROOT), 'utf8')) as {
  exports: Record<string, { default: string }>;
};

Object.assign(globalThis, { docsAddress: (text: string) => replacePorts(text, firstPort) });

registerHooks({
  resolve(name, context, next) {
    const built = name.startsWith('quorlite') ? exports[name.replace('quorlite', '.')] : undefined;
    if (built === undefined) return next(name, context);
    const source = built.default.replace(/dist(.*)\.js$/, 'src$1.ts');
    const path = process.env['QUORLITE_TEST_BUILT'] === '1' ? built.default : source;
    return next(new URL(path, ROOT).href, context);
  },
  load(url, context, next) {
    const loaded = next(url, context);
    if (!url.startsWith(`${ROOT}src/cli/`) && !url.startsWith(`${ROOT}dist/`)) return loaded;
    return { ...loaded, source: wrapPorts(readFileSync(new URL(url), 'utf8')) };
  },
});

/**
 * Rewrites each address literal in `code` to a `docsAddress` call, which substitutes the test's
 * port at run time. Writing the port directly into `code` would defeat Node's compile cache,
 * because the port differs between test runs.
 */
function wrapPorts(code: string): string {
  return code.replaceAll(/(['"])(?:[\w.]*:)?\d{4,5}\1/g, 'docsAddress($&)');
}
