/** Deliberate bugs in the limits of logs and pages. */

import type { Bug } from '../bug.ts';

const story = 'memory/limits';

/** The bugs by name. */
export const MEMORY_BUGS: Readonly<Record<string, Bug>> = {
  'memory: each log has only its own limit': {
    story,
    edits: [['replication/raft/entry-data.ts', 'this.#memory.makeRoom(byteLength);', '']],
  },
  'memory: an entry is added to a buffer that has left the memory': {
    story,
    edits: [
      [
        'replication/raft/entry-data.ts',
        'this.#parts.shift();\n    if (this.#parts.length === 0) this.#limit = this.#end;',
        'this.#parts.shift();',
      ],
    ],
  },
  'memory: an entry leaves the memory before the journal has it': {
    story: 'memory/mixed',
    edits: [
      ['replication/raft/entry-data.ts', 'part.start + part.length > this.#durableEnd', 'false'],
    ],
  },
  'memory: the entries that a start has moved are read at their old offsets': {
    story: 'memory/mixed',
    edits: [['replication/journal/open-journal.ts', 'start + movedOffsetOf(old)', 'old.offset']],
  },
  'memory: no database gives up pages for another': {
    story,
    edits: [['sqlite/pages/slots.ts', 'frames.holders.add(this);', '']],
  },
  'memory: a closed database keeps its frames': {
    story: 'memory/sleepers',
    edits: [['sqlite/pages/slots.ts', 'slot++) this.#freeFrame(slot);', 'slot++) continue;']],
  },
};
