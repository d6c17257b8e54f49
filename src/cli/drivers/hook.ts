// Replaces the imports of better-sqlite3 and node:sqlite. bin/preload.cjs loads it into every
// process and thread of the application.

import Module, { createRequire, registerHooks, type ResolveFnOutput } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';

import { ORIGINALS, type Replaced } from '../../base/system/originals.ts';
import { packageFile, programFile } from '../../base/system/package-files.ts';
import { followFileCalls } from '../../sdk/driver/file-calls.ts';
import { givenLink } from '../../sdk/driver/store/link.ts';

/** The function behind every `require`. */
type Load = (request: string, parent: Module | null | undefined, ...rest: unknown[]) => unknown;

/** The main file of better-sqlite3, whatever name a package manager or bundler has linked to it. */
const MAIN_FILE = /\/better-sqlite3\/lib\/(?:index|database)\.js$/;

/** quorlite itself needs the real node:sqlite. */
const OWN = [packageFile('src/').href, packageFile('dist/').href];

/** The module that has last imported each replaced one. */
const importers = new Map<string, string>();
let wantsOriginal = false;

const link = givenLink();
if (link !== null) followFileCalls(link);

registerHooks({
  resolve: (specifier, context, next) => {
    const importer = context.parentURL ?? '';
    if (wantsOriginal || isOwn(importer)) return next(specifier, context);
    if (specifier === 'node:sqlite') return driverOf('node:sqlite', importer);
    if (specifier === 'better-sqlite3') return driverOf('better-sqlite3', importer);
    const resolved = next(specifier, context);
    return MAIN_FILE.test(resolved.url) ? driverOf('better-sqlite3', resolved.url) : resolved;
  },
});

const getBuiltinModule = process.getBuiltinModule.bind(process);
process.getBuiltinModule = (id: string): object | undefined => {
  if (id !== 'node:sqlite') return getBuiltinModule(id);
  return createRequire(import.meta.url)(fileURLToPath(driverOf(id, '').url)) as object;
};

// Node 22.15 and 24.12 fail if a hook redirects `require` away from a built-in module.
const load = Reflect.get(Module, '_load') as Load;
const loadDriver: Load = (request, parent, ...rest) => {
  const isReplaced =
    request === 'node:sqlite' && !isOwn(pathToFileURL(parent?.filename ?? '').href);
  return isReplaced
    ? process.getBuiltinModule(request)
    : load.call(Module, request, parent, ...rest);
};
Reflect.set(Module, '_load', loadDriver);

Object.defineProperty(globalThis, ORIGINALS, {
  value: (specifier: Replaced): unknown => {
    if (specifier === 'node:sqlite') return getBuiltinModule(specifier);
    const importer = importers.get(specifier) ?? '';
    const require = createRequire(importer.startsWith('file:') ? importer : `${process.cwd()}/`);
    Object.assign(process, { [Symbol.for('quorlite.allowsAddon')]: true });
    wantsOriginal = true;
    try {
      // By its name, `require` would remember the driver that it has given to this folder.
      return require(require.resolve(specifier));
    } finally {
      wantsOriginal = false;
    }
  },
});

function isOwn(url: string): boolean {
  return (
    OWN.some((folder) => url.startsWith(folder)) || url.includes('/node_modules/quorlite/dist/')
  );
}

function driverOf(specifier: Replaced, importer: string): ResolveFnOutput {
  importers.set(specifier, importer);
  const name = specifier === 'node:sqlite' ? 'sdk/node-sqlite/index' : 'sdk/better-sqlite3/index';
  return { url: programFile(name).href, shortCircuit: true };
}
