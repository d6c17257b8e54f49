/** Deliberate bugs in the limits of logs and pages. */

import type { Bug } from '../bug.ts';

const story = 'memory/limits';
const TAIL_TEST = 'src/sqlite/pages/file-tail.test.ts';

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
  'memory: a checkpoint takes over any version that it finds in the tail': {
    story: 'memory/bulk',
    edits: [['sqlite/pages/slots.ts', 'slot === 0 || slot === kept', 'slot === 0 || kept !== 0']],
  },
  'memory: main.db is replaced with the pages in its tail': {
    story: TAIL_TEST,
    edits: [
      [
        'sqlite/pages/live-state.ts',
        "if (kind !== 'none') yield* vacate",
        "if (kind === 'log') yield* vacate",
      ],
    ],
  },
  'memory: the tail is written and cut during a checkpoint': {
    story: TAIL_TEST,
    edits: [
      ['sqlite/pages/live-state.ts', 'this.#isCommitting || this.#unfinished !== null', 'false'],
    ],
  },
  'memory: a checkpoint does not sync the tail': {
    story: TAIL_TEST,
    edits: [['sqlite/pages/checkpoint.ts', 'yield* end.finish();', 'yield* end.flush();']],
  },
  'memory: a checkpoint trusts the tail after a failed sync': {
    story: TAIL_TEST,
    edits: [['sqlite/pages/file-tail.ts', 'this.#isTrusted && this.ownerOf', 'this.ownerOf']],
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
