/** Loaded with `--import`: applies the edits of the bug that `SIM_BUG` names to the source. */

import { bugNamed, editedSources, replaceSources } from './bug-sources.ts';

replaceSources(editedSources(bugNamed(String(process.env['SIM_BUG'])).edits));
