/** The package's root directory. This code is two levels below it, in both `src` and `dist`. */
const ROOT = new URL('../../', import.meta.url);

/** The modules that run as a process or a worker thread. Each is an entry point of the build. */
export const PROGRAMS = [
  'cli/main',
  'functions/declaring',
  'machine/worker',
  'sidecar/restore-worker',
  'sidecar/worker',
] as const;

/** Returns the URL of a file in this package. `path` is relative to the package's root. */
export function packageFile(path: string): URL {
  return new URL(path, ROOT);
}

/**
 * Returns the file from which to start a process or a worker thread. Code that runs from `src`
 * starts the source file, unless QUORLITE_TEST_BUILT is 1. `npm test` sets that variable, because
 * the built files start faster and are what users run.
 */
export function programFile(name: (typeof PROGRAMS)[number]): URL {
  const isSource = import.meta.url.endsWith('.ts') && process.env['QUORLITE_TEST_BUILT'] !== '1';
  return packageFile(isSource ? `src/${name}.ts` : `dist/${name}.js`);
}
