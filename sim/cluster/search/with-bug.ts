/** Loaded with `--import`: applies the edits of the bug that `SIM_BUG` names to the source. */

import { ALL_BUGS, editedSources, replaceSources } from './bug-sources.ts';

const name = process.env['SIM_BUG'] ?? '';
const edits = ALL_BUGS[name]?.edits;
if (edits === undefined) throw new Error(`There is no deliberate bug "${name}". See bugs.ts.`);
replaceSources(editedSources(edits));
