/** Returns the parts of the URL fragment `#/PAGE/DATABASE/TABLE`. */
export function routeOf(hash: string): readonly string[] {
  // Decode with URLSearchParams, because decodeURIComponent throws on a malformed escape.
  return (new URLSearchParams(`route=${hash}`).get('route') ?? '').split('/').slice(1);
}
