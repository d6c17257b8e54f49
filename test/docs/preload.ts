/**
 * Runs first in each Node process of an example. It resolves `quorlite` to the sources (with
 * QUORLITE_TEST_BUILT=1, to `dist`), and replaces the default ports of the command line.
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
    if (!url.startsWith(`${ROOT}src/cli/`)) return loaded;
    // A call instead of the new number keeps the source constant, so the compile cache stays valid.
    const source = readFileSync(new URL(url), 'utf8');
    return { ...loaded, source: source.replaceAll(/'(?:[\w.]*:)?\d{4,5}'/g, 'docsAddress($&)') };
  },
});
