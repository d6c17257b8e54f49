/** Loaded with `--import`: applies the edits of the bug that `SIM_BUG` names to the source. */

import { registerHooks } from 'node:module';

import { SIDECAR_BUGS } from '../sidecar/bugs.ts';
import { BUGS } from './bugs.ts';

const edits = { ...BUGS, ...SIDECAR_BUGS }[process.env['SIM_BUG'] ?? ''] ?? [];

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const own = edits.filter(([file]) => url.endsWith(`/src/${file}`));
    if (own.length === 0) return loaded;
    const source = Buffer.from(loaded.source as Uint8Array).toString();
    return {
      ...loaded,
      source: own.reduce((text, [, right, wrong]) => text.replace(right, wrong), source),
    };
  },
});
