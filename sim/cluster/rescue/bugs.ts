/** Deliberate bugs in the space of copies, in pins, and in the lists of what can be undone. */

import type { Bug, Edit } from '../bug.ts';

const CREATION = 'volume/service/manage/creation.ts';
const ROOM = 'cluster/control/copy-room.ts';
const EVICTION = 'database/history/eviction.ts';
const CLAIMS = 'database/history/copy-claims.ts';

/** The bugs, by name. */
export const RESCUE_BUGS: Readonly<Record<string, Bug>> = {
  'rescue: a fork begins without room': bugOf('copies', [
    CREATION,
    'await room.require(copySizeOf(wanted.size));',
    '',
  ]),
  'rescue: only the asked node needs room': bugOf('copies', [ROOM, ', ...this.#peers.others', '']),
  'rescue: one full follower refuses a copy': bugOf('copies', [ROOM, ' && this.#isNeeded(id)', '']),
  'rescue: a witness stands in for a full standby': bugOf('standby', [
    ROOM,
    "({ role }) => role !== 'witness'",
    '() => true',
  ]),
  'rescue: no history gives way to a copy': bugOf('marks', [
    CLAIMS,
    'renewalFloorOf(claim) : FREE_BYTES.growth',
    'renewalFloorOf(claim) : FREE_BYTES.history',
  ]),
  'rescue: an undo is in its own way': bugOf('marks', [
    CLAIMS,
    'renewalFloorOf(claim) : FREE_BYTES.growth',
    'renewalFloorOf(claim) : NEARLY_FULL_BYTES',
  ]),
  'rescue: silence counts as damage': bugOf('silence', [
    'volume/service/manage/image.ts',
    'isLost(cause)',
    'true',
  ]),
  'rescue: history gives way to an unfinished copy': bugOf('midway', [
    EVICTION,
    '? claims.bytes',
    '? 0',
  ]),
  'rescue: a failed copy keeps its space': bugOf('midway', [
    'volume/service/manage/drop.ts',
    'if (!needsUndo)',
    'if (false)',
  ]),
  'rescue: history gives way for pinned blobs': bugOf('readers', [
    EVICTION,
    'isForDisk ? worthDeleting',
    'false ? worthDeleting',
  ]),
  'rescue: a download pins all blobs': bugOf('readers', [
    'volume/browse/browser.ts',
    'await pin.keepOnly(refs(), pace);',
    '',
  ]),
  'rescue: a drop is listed without its SQLite file': bugOf('lists', [
    'volume/past/volume-undos.ts',
    "if (standing === 'none') return 'none';",
    '',
  ]),
  'rescue: a slow snapshot fills its sender': bugOf('snapshot', [
    'database/blobs/node-blobs.ts',
    '< FREE_BYTES.history',
    '< 0',
  ]),
  'rescue: the window ignores deleted files': bugOf('window', [
    'volume/tables/history-window.ts',
    ', ...ended]',
    ']',
  ]),
};

function bugOf(story: string, edit: Edit): Bug {
  return { story: `rescue/${story}`, edits: [edit] };
}
