/** Deliberate bugs in the tenures and holders of attached volumes. */

import type { Bug } from '../bug.ts';

const ADMISSION = 'application/mount-commands/admission.ts';
const ATTACHMENTS = 'volume/service/tenures/attachments.ts';
const HELD = 'cluster/control/held-tenure.ts';
const RECONCILER = 'cluster/control/reconciler.ts';
const REFUSALS = 'volume/service/tenures/refusals.ts';
const REPLICATED = 'database/requests/replicated-part.ts';
const STAGING = 'cluster/control/staging.ts';
const TENURES = 'cluster/catalog/tenures.ts';
const VOLUMES = 'volume/service/volumes.ts';
const WATCH = 'cluster/control/watch.ts';

/** The bugs, by name. */
export const ATTACH_BUGS: Readonly<Record<string, Bug>> = {
  'attach: displaces a holder that lives': {
    story: 'attach/refusals',
    edits: [[ATTACHMENTS, 'holder !== node.id && !force', 'false']],
  },
  'attach: the claimant judges the holder': {
    story: 'attach/refusals',
    edits: [
      [
        ATTACHMENTS,
        'await this.#awaitVacancy(request, volume, holder);',
        'if ((await this.#parts.watch.claimsOf(holder)).length === 0) ' +
          'return seen.set(volume, tenure);' +
          'await this.#awaitVacancy(request, volume, holder);',
      ],
    ],
  },
  'attach: a claim ignores the terms since its node looked': {
    story: 'attach/refusals',
    edits: [['cluster/catalog/volume-tenures.ts', '} = seen.value', '} >= seen.value']],
  },
  'attach: sets: a request holds one volume while it waits for the next': {
    story: 'attach/sets/moves',
    edits: [
      [
        ATTACHMENTS,
        'await this.#awaitVacancy(request, volume, holder);',
        'const part = seen.size > 0 ? await this.attachAll([...seen.keys()], request) : null;' +
          'await this.#awaitVacancy(request, volume, holder); await part?.release();',
      ],
    ],
  },
  'attach: sets: one unchanged volume is enough for a claim': {
    story: 'attach/sets/moves',
    edits: [['cluster/catalog/volume-tenures.ts', 'SELECT min(', 'SELECT max(']],
  },
  'attach: sets: only the first volume gets new headers': {
    story: 'attach/sets/moves',
    edits: [[TENURES, 'IN (SELECT value FROM json_each(${volumes}))', '= ?1']],
  },
  'attach: sets: only the first volume is given up': {
    story: 'attach/sets/moves',
    edits: [[HELD, 'subjects.flatMap(', 'subjects.slice(0, 1).flatMap(']],
  },
  'attach: sets: a volume outlasts the loss of another': {
    story: 'attach/sets/restores',
    edits: [[ATTACHMENTS, 'scope.onStop(() => store.close(scope.signal.reason));', '']],
  },
  'attach: sets: a restore takes only the last volume': {
    story: 'attach/sets/restores',
    edits: [
      [
        'volume/past/restore-attempt.ts',
        'of this.#plan.targets)',
        'of this.#plan.targets.slice(-1))',
      ],
    ],
  },
  'attach: sets: restores of one volume overlap': {
    story: 'attach/sets/restores',
    edits: [['volume/past/restore-rows.ts', 'OR ${SHARES_VOLUME}', '']],
  },
  'attach: sets: no request waits for a creation': {
    story: 'attach/sets/unfinished',
    edits: [[REFUSALS, 'new VolumeUnfinished(', 'new QuorliteError(']],
  },
  'attach: turns: all volumes start at once': {
    story: 'attach/turns/failover',
    edits: [[ATTACHMENTS, 'turns === null ?', 'true ?']],
  },
  'attach: turns: a stuck start keeps its turn': {
    story: 'attach/turns/failover',
    edits: [
      ['volume/service/tenures/start-turns.ts', 'after(TURN_MS, end)', 'after(TURN_MS, () => {})'],
    ],
  },
  'attach: turns: a drained node overtakes a busy one': {
    story: 'attach/turns/failover',
    edits: [['volume/service/tenures/others-first.ts', 'one.term > newestTenure', 'false']],
  },
  'attach: turns: an ended claim keeps its turn': {
    story: 'attach/turns/changes',
    edits: [[ATTACHMENTS, 'scope.onStop(endTurn);', '']],
  },
  'attach: turns: an overtaken request keeps its turn': {
    story: 'attach/turns/changes',
    edits: [[ATTACHMENTS, 'endTurn();', '']],
  },
  'attach: turns: a drain during the wait is ignored': {
    story: 'attach/turns/changes',
    edits: [[ATTACHMENTS, 'this.isReluctant && !wasReluctant', 'false']],
  },
  'attach: each volume counts its own terms': {
    story: 'attach/passing',
    edits: [
      [
        TENURES,
        'volume_terms SELECT value, ${NEWEST}',
        "volume_terms SELECT value, ${tenureOf('?1')} + 1",
      ],
    ],
  },
  'attach: the version is checked only before the claim': {
    story: 'attach/versions',
    edits: [[ADMISSION, 'obstacle !== null || ', '']],
  },
  'attach: the version of a deposed command counts': {
    story: 'attach/versions',
    edits: [['cluster/catalog/volume-versions.ts', 'term = ?3', 'term >= ?3']],
  },
  'attach: the version is stored with one volume only': {
    story: 'attach/versions',
    edits: [[ADMISSION, 'request.volumes.map(', 'request.volumes.slice(-1).map(']],
  },
  'attach: a sick machine goes first': {
    story: 'attach/versions',
    edits: [[ADMISSION, '(volumes, () => true)', '(volumes, () => false)']],
  },
  'attach: a restarted command overtakes a standby': {
    story: 'attach/restarts',
    edits: [[ADMISSION, 'awaited.has(volume)', 'false']],
  },
  'attach: a restart waits without a standby': {
    story: 'attach/restarts',
    edits: [[ADMISSION, 'awaited.has(volume)', 'true']],
  },
  'attach: a restart moves volumes to a drained node': {
    story: 'attach/restarts',
    edits: [['volume/service/reports.ts', 'isReluctant === false', 'true']],
  },
  'attach: run uses an attached volume': {
    story: 'attach/passing',
    edits: [[VOLUMES, '!holdingOf(this.#parts.agent.catalog, volume).isAttached', 'true']],
  },
  'attach: run demands the attached volumes': {
    story: 'attach/passing',
    edits: [['cluster/catalog/holdings.ts', ' && !attached.has(id)', '']],
  },
  'attach: a term of run takes all volumes': {
    story: 'attach/passing',
    edits: [[TENURES, " AND NOT ${isAttached('volume')}`,", '`,']],
  },
  'attach: a format begins before all members have it': {
    story: 'attach/upgrade',
    edits: [
      [RECONCILER, '...node.members.map(formatOf)', 'Math.max(...node.members.map(formatOf))'],
    ],
  },
  'attach: a dead member keeps the format of an unsupported release': {
    story: 'attach/upgrade',
    edits: [[RECONCILER, '?? PEER_FORMAT_MIN', '?? 0']],
  },
  'attach: a caller that has gone keeps the volume': {
    story: 'attach/abandoned',
    edits: [[ATTACHMENTS, 'claim.scope.stop();', '']],
  },
  'attach: a restarted node keeps its volumes': {
    story: 'attach/abandoned',
    edits: [[WATCH, '!claims.includes(subject)', 'claims.length === 0']],
  },
  'attach: a holder that is cut off goes on': {
    story: 'attach/cut-off',
    edits: [[HELD, 'catalog.leader() !== null && !hangs', '!hangs']],
  },
  'attach: a holder with a hanging disk goes on': {
    story: 'attach/unfit',
    edits: [[HELD, ' && !hangs', '']],
  },
  'attach: an election ends a holder': {
    story: 'attach/cut-off',
    edits: [[HELD, 'cutOffMs ?? defaultCutOffMs(node)', '0']],
  },
  'attach: silence: connections ignore the election timeout': {
    story: 'attach/long-pauses',
    edits: [['replication/host/open-node.ts', 'limits: limitsFor(options),', '']],
  },
  'attach: silence: the cut-off ignores the election timeout': {
    story: 'attach/paused-leader',
    edits: [[HELD, 'defaultCutOffMs(node)', '10_000']],
  },
  'attach: silence: a reset counts as a death': {
    story: 'attach/resets',
    edits: [[WATCH, 'node.opened.transport.isDown?.(holder) === true', 'true']],
  },
  'attach: silence: a pause of the leader counts': {
    story: 'attach/paused-leader',
    edits: [[WATCH, ' && clock.now() < dueAt + LATE_SHARE * this.silenceMs', '']],
  },
  'attach: silence: a killed node is awaited': {
    story: 'attach/replaced',
    edits: [[WATCH, 'node.opened.transport.isDown?.(holder) === true', 'false']],
  },
  'attach: silence: a lost machine gets its time twice': {
    story: 'attach/replaced',
    edits: [[WATCH, 'wasSilent ?', 'false ?']],
  },
  'attach: a waiting node polls': {
    story: 'attach/failover',
    edits: [
      [
        ATTACHMENTS,
        'await agent.until(hasLeft, signal);',
        'await agent.until(() => false, 30_000);',
      ],
    ],
  },
  'attach: a term waits for the headers of other volumes': {
    story: 'attach/neighbors',
    edits: [
      ['cluster/control/tenure.ts', 'fencedBy(catalog, subject)', '[...catalog.fenced.values()]'],
    ],
  },
  'attach: a restore ends the term of run': {
    story: 'attach/neighbors',
    edits: [
      [
        'volume/past/kept-databases.ts',
        'skipTenure({ subject, number })',
        "[subject, ''].flatMap((one) => skipTenure({ subject: one, number }))",
      ],
    ],
  },
  'attach: a guest has no vote for its load': {
    story: 'attach/non-voters',
    edits: [[STAGING, 'GuestVote.of(parts, id)', 'null']],
  },
  'attach: a guest keeps its vote': {
    story: 'attach/non-voters',
    edits: [[STAGING, 'guest.giveUp();', 'return;']],
  },
  'attach: a copy waits for a standby that is down': {
    story: 'attach/absent-restore',
    edits: [[REPLICATED, 'view.isConnected(id)', 'true']],
  },
  'attach: a copy waits for a standby whose disk hangs': {
    story: 'attach/hung-standby',
    edits: [['replication/host/snapshots/snapshot-traffic.ts', ' && !this.#isStuck(id)', '']],
  },
  'attach: a full witness stands in for a standby that is only slow': {
    story: 'attach/slow-standby',
    edits: [['replication/host/disks/disk-watch.ts', 'this.waitedMs >= STALLED_MS', 'isSick']],
  },
  'attach: a copy waits for a standby that is full': {
    story: 'attach/absent-restore',
    edits: [
      [REPLICATED, '!view.needsData ||', '!behind.some(({ id }) => view.isConnected(id)) ||'],
    ],
  },
  'attach: a recovery repeats terms': {
    story: 'attach/recover',
    edits: [['cluster/databases/recovery.ts', '...tenures, ', '']],
  },
  'attach: a cluster from the archive repeats terms': {
    story: 'attach/archive',
    edits: [['cluster/archive/restore-cluster.ts', 'names.some(isMetadataDatabase)', 'false']],
  },
};
