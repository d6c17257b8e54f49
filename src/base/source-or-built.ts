/**
 * Changes the extension of `path` from `.ts` to `.js` if the module at `url` is part of the built
 * package. Worker threads need this, because they are started from a file URL.
 */
export function sourceOrBuilt(path: string, url: string): string {
  return url.endsWith('.ts') ? path : path.replace(/\.ts$/, '.js');
}
