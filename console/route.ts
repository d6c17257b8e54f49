import type { VolumePlace } from './api/volumes.ts';

/** What the page of a volume shows. Without a volume, the page lists all. */
export interface VolumeRoute extends VolumePlace {
  readonly tab: 'files' | 'changes';
}

/** Returns the parts of the URL fragment `#/PAGE/DATABASE/TABLE`. */
export function routeOf(hash: string): readonly string[] {
  return (fieldsOf(hash).get('route') ?? '').split('/').slice(1);
}

/** Reads a fragment that `volumeLink` has made. */
export function volumeRouteOf(hash: string): VolumeRoute {
  const { volume = '', at: time = '', path = '', tab } = Object.fromEntries(fieldsOf(hash));
  const at = Number.isNaN(Date.parse(time)) ? '' : time;
  return { volume, at, path, tab: tab === 'changes' && at !== '' ? tab : 'files' };
}

/** Returns the fragment for the page of a volume. */
export function volumeLink(route: Partial<VolumeRoute>): string {
  const given = Object.entries(route).filter(([, value]) => value !== '');
  return `#/volumes&${new URLSearchParams(given).toString()}`;
}

/** Unlike `decodeURIComponent`, this does not throw on a malformed escape. */
function fieldsOf(hash: string): URLSearchParams {
  return new URLSearchParams(`route=${hash}`);
}
