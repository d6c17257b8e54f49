/** Deliberate bugs in the ways by which large files leave a cluster. */

import type { Bug } from '../bug.ts';

/** The bugs, by name. */
export const WHOLE_COPY_BUGS: Readonly<Record<string, Bug>> = {
  'whole copies: a backup is not inlined': {
    story: 'volume/whole',
    edits: [['cluster/local/whole-copies.ts', 'if (!mayHaveExtents(source)) return', 'return']],
  },
  'whole copies: a fork is not inlined': {
    story: 'volume/whole',
    edits: [['cluster/local/whole-copies.ts', 'if (!mayHaveExtents(copy.pages)) return', 'return']],
  },
  'whole copies: a log object precedes its blob': {
    story: 'volume/whole',
    edits: [
      [
        'cluster/archive/blobs/upkeep.ts',
        'await this.#store(key, refs, held);',
        'await Promise.race([this.#store(key, refs, held), this.scope.sleep(9)]);',
      ],
    ],
  },
  'whole copies: upkeep deletes a blob that an expired span has shared': {
    story: 'volume/whole',
    edits: [['cluster/archive/blobs/upkeep.ts', 'this.#named.set(id, waiting.base);', ';']],
  },
  'whole copies: upkeep forgets the spans of an earlier writer': {
    story: 'volume/whole',
    edits: [['cluster/archive/blobs/upkeep.ts', 'this.#namesOf(span).add(ref);', ';']],
  },
  'whole copies: a lost range is not uploaded again': {
    story: 'volume/whole',
    edits: [['cluster/archive/blobs/upkeep.ts', 'await this.#repair(span, known, failures);', ';']],
  },
};
