/** Deliberate bugs in the succession of clusters. */

import type { Bug } from '../bug.ts';

const SUCCESSION = 'replication/host/identity/succession.ts';
const WATCH = 'cluster/archive/takeover-watch.ts';
const NOTICE = 'cluster/archive/older/takeover-wait.ts';

/** The bugs, by name. */
export const SUCCESSION_BUGS: Readonly<Record<string, Bug>> = {
  'succession: an old node forgets its successor': {
    story: 'succession/recovered',
    edits: [[SUCCESSION, 'note({ successor });', '']],
  },
  'succession: an old node hides its writes': {
    story: 'succession/recovered',
    edits: [[SUCCESSION, 'options.storedData?.lastWriteMs() ?? 0', '0']],
  },
  'succession: a caller stops nobody': {
    story: 'succession/moved',
    edits: [[SUCCESSION, "source === 'trusted' &&", 'false &&']],
  },
  'succession: a new member knows no predecessor': {
    story: 'succession/twice',
    edits: [[SUCCESSION, 'note({ predecessors });', '']],
  },
  'succession: a second recovery forgets the first': {
    story: 'succession/twice',
    edits: [['replication/host/recover.ts', '[...predecessors, {', '[{']],
  },
  'succession: a restart forgets a copy': {
    story: 'succession/exercise',
    edits: [[SUCCESSION, 'this.#copies.includes(cluster) ||', '']],
  },
  'succession: only a leader reads the archive': {
    story: 'succession/restored',
    edits: [[WATCH, 'ticks % TICKS_AGAIN === TICKS_FIRST', 'false']],
  },
  'succession: a new leader ignores that its peers ran during a trial': {
    story: 'succession/restart',
    edits: [[WATCH, ', ...node.opened.transport.connected()', '']],
  },
  'succession: a restore does not wait for the owner': {
    story: 'succession/older-owner',
    edits: [[NOTICE, 'clock.now() + waitMs', 'clock.now()']],
  },
  'succession: an idle owner does not answer': {
    story: 'succession/older-owner',
    edits: [['cluster/archive/writer.ts', 'this.#notices.isAnswerDue || ', '']],
  },
  'succession: an idle owner leaves its branch closed': {
    story: 'succession/owner',
    edits: [['cluster/archive/writer.ts', ' || isFirst || mustOpen', ' || isFirst']],
  },
  'succession: a node stops before its takeover': {
    story: 'succession/older-brief',
    edits: [['cluster/archive/service.ts', 'leftMs <= 0', 'true']],
  },
  'succession: a new writer forgets a trial before it has answered': {
    story: 'succession/unanswered',
    edits: [['cluster/archive/take-over.ts', '(isOpen && {', '(plan === null && {']],
  },
  'succession: a restart forgets a trial': {
    story: 'succession/unanswered',
    edits: [[WATCH, "noted({ writer: '' })", 'noted({})']],
  },
};
