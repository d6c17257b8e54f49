/** Deliberate bugs in `--keep-free`, in the drop of a fork, and in the erasure of a volume. */

import type { Bug, Edit } from '../bug.ts';

const BUDGET = 'database/history/budget.ts';
const EVICTION = 'database/history/eviction.ts';
const DROP = 'volume/service/manage/drop.ts';
const DROPPED = 'cluster/catalog/dropped-volumes.ts';
const FORK = 'volume/service/manage/unchanged-fork.ts';
const UNDOS = 'cluster/history/undos.ts';

/** The bugs, by name. */
export const KEEP_FREE_BUGS: Readonly<Record<string, Bug>> = {
  'keep-free: an undrop pushes out its undo': bugOf('undrop', [
    'volume/past/restore-attempt.ts',
    '{ isRestore: true }',
    '',
  ]),
  'keep-free: history ignores the line': bugOf('order', [
    BUDGET,
    'urgentBytes, forLine)',
    'urgentBytes)',
  ]),
  'keep-free: undos ignore the line': bugOf('below', [
    EVICTION,
    'line.takesUndo(lackingBytes, { endedAt })',
    'false',
  ]),
  'keep-free: a fork outlasts a real undo': bugOf('order', [BUDGET, '[isOfDroppedFork, ', '[']),
  'keep-free: more goes than is needed': bugOf('order', [
    EVICTION,
    'freeBytes + releasedBytes + excusedBytes',
    'space.freeBytes',
  ]),
  'keep-free: a drop does not warn': bugOf('below', [
    UNDOS,
    '!history.space.fitsAboveLine(copyBytes)',
    'false',
  ]),
  'keep-free: a restore ignores the size of its copy': bugOf('copy', [
    UNDOS,
    'fitsAboveLine(copyBytes)',
    'fitsAboveLine(0)',
  ]),
  'keep-free: the last copy of a moment keeps no undo': bugOf('last-copy', [
    FORK,
    '!cuts.some(takesMoment)',
    'true',
  ]),
  'keep-free: one short node makes a drop warn': bugOf('below', [
    UNDOS,
    'scope.after(TELL_MS',
    'scope.after(0',
  ]),
  'keep-free: a commit is no change': bugOf('forks', [
    FORK,
    'read.contents === fork.contents',
    'true',
  ]),
  'keep-free: no unchanged fork keeps an undo': bugOf('none', [
    FORK,
    'node.history.line.bytes > 0',
    'true',
  ]),
  'keep-free: a claim needs the line': bugOf('none', [
    FORK,
    '?.claim !== undefined ||',
    '?.claim === null ||',
  ]),
  'keep-free: a late mount is no change': bugOf('forks', [DROP, '<> ?2', '< ?2']),
  'keep-free: the original may end meanwhile': bugOf('forks', [
    DROP,
    'id = ?3 AND NOT sealed',
    '?3',
  ]),
  'keep-free: a namesake is the original': bugOf('forks', [
    DROPPED,
    ' && lineage === fork.lineage',
    '',
  ]),
  'keep-free: an erasure takes a namesake': bugOf('erase', [
    DROPPED,
    'ownerOf(one) === metadata',
    'ownerOf(one) >= metadata',
  ]),
};

function bugOf(story: string, edit: Edit): Bug {
  return { story: `keep-free/${story}`, edits: [edit] };
}
