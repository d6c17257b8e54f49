/** Loaded with `--import`: applies the edits of the bug that `SIM_BUG` names to the source. */

import { registerHooks } from 'node:module';

import { ALL_BUGS, editedSources } from './bug-sources.ts';

const name = process.env['SIM_BUG'] ?? '';
const edits = ALL_BUGS[name];
if (edits === undefined) throw new Error(`There is no deliberate bug "${name}". See bugs.ts.`);
const sources = editedSources(edits);

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const source = sources.get(url);
    return source === undefined ? loaded : { ...loaded, source };
  },
});
