/** Deliberate bugs in the code that gathers the facts for a decision. Unit tests find them. */

import type { Bug } from './bug.ts';

/** The bugs, by name. */
export const FACT_BUGS: Readonly<Record<string, Bug>> = {
  'facts: the directory of a new blob is not synced': {
    story: 'src/database/blobs/files.test.ts',
    edits: [['database/blobs/files.ts', 'this.#dirty.add(`${this.path}/${shard}`);', '']],
  },
  'facts: the directories above a shard are not synced': {
    story: 'src/database/blobs/files.test.ts',
    edits: [['database/blobs/files.ts', '[this.path, blobsPathOf(dataPath), dataPath]', '[]']],
  },
  'facts: a foreign file counts as a blob': {
    story: 'src/database/blobs/files.test.ts',
    edits: [['database/blobs/files.ts', '.filter(isBlobId)', '']],
  },
  'facts: waiting entries keep no archived blob': {
    story: 'src/cluster/archive/blobs/upkeep.test.ts',
    edits: [['cluster/archive/blobs/upkeep.ts', 'names(entries) || ', '']],
  },
  'facts: a waiting base keeps no archived blob': {
    story: 'src/cluster/archive/blobs/upkeep.test.ts',
    edits: [['cluster/archive/blobs/upkeep.ts', ' || names(base)', '']],
  },
  'facts: a base forgets the entries during its upload': {
    story: 'src/cluster/archive/blobs/upkeep.test.ts',
    edits: [['cluster/archive/blobs/upkeep.ts', 'waiting.base?.addAll(refs);', '']],
  },
  'facts: an unreadable span keeps no blob': {
    story: 'src/cluster/archive/blobs/upkeep.test.ts',
    edits: [['cluster/archive/blobs/upkeep.ts', ' || this.#unread.size > 0', '']],
  },
  'facts: a late listing tells which blobs are named': {
    story: 'src/cluster/archive/blobs/upkeep.test.ts',
    edits: [['cluster/archive/blobs/upkeep.ts', 'reader.manifest.number < number', 'false']],
  },
  'facts: a base is deleted during its upload': {
    story: 'src/cluster/archive/upkeep.test.ts',
    edits: [['cluster/archive/inventory.ts', ' && isOld(Number(begunMs))', '']],
  },
  'facts: only the summary keeps log objects': {
    story: 'src/cluster/archive/upkeep.test.ts',
    edits: [['cluster/archive/upkeep.ts', 'log.firstNeeded', 'log.summarized']],
  },
  'facts: the keys of another writer go unnoticed': {
    story: 'src/cluster/archive/upkeep.test.ts',
    edits: [['cluster/archive/upkeep.ts', "inventory.newest('keys')", '0']],
  },
  'facts: a group expires before its last entries': {
    story: 'src/cluster/archive/upkeep.test.ts',
    edits: [['cluster/archive/manifest.ts', ' && archived.ending !== null', '']],
  },
  'facts: a held truncation zeroes another file': {
    story: 'src/volume/store/queue.test.ts',
    edits: [['volume/store/queue.ts', ' && change.ino === ino', '']],
  },
  'facts: a held write shows in another file': {
    story: 'src/volume/store/queue.test.ts',
    edits: [['volume/store/queue.ts', ' || change.ino !== ino', '']],
  },
  'facts: a held file is read from its blob': {
    story: 'src/volume/store/queue.test.ts',
    edits: [['volume/store/queue.ts', 'hold?.updates.concerns(question.ino)', 'false']],
  },
  'facts: recover misses a growing archive': {
    story: 'src/cli/recover/archive-check.test.ts',
    edits: [
      [
        'cli/recover/archive-check.ts',
        '(await readBranch(access, branch)).newest > newest',
        'false',
      ],
    ],
  },
  'facts: recover trusts a damaged archive': {
    story: 'src/cli/recover/archive-check.test.ts',
    edits: [['cli/recover/archive-check.ts', 'damage !== null', 'false']],
  },
  "facts: recover trusts another cluster's archive": {
    story: 'src/cli/recover/archive-check.test.ts',
    edits: [
      ['node/recovery/archive-plan.ts', ' && survivor.survivedFor(writer)?.cluster === writer', ''],
    ],
  },
  'facts: recover takes a refusing node for lost': {
    story: 'src/cli/recover/others.test.ts',
    edits: [['cli/recover/others.ts', ' || status === 403', '']],
  },
  'facts: recover sends its login without TLS': {
    story: 'src/cli/recover/others.test.ts',
    edits: [['cli/recover/others.ts', 'isSecure && !hasTls(member)', 'false']],
  },
  'facts: recover counts an unusable log': {
    story: 'src/cluster/databases/surviving-data.test.ts',
    edits: [['cluster/databases/surviving-data.ts', 'isUnusable ? NO_LOG : last', 'last']],
  },
  'facts: recover expects a volume on a witness': {
    story: 'src/cluster/databases/surviving-data.test.ts',
    edits: [['cluster/databases/surviving-data.ts', 'volumes.size > 0 || ', '']],
  },
  'facts: recover counts a copy that has not arrived': {
    story: 'src/cluster/databases/surviving-data.test.ts',
    edits: [['cluster/databases/surviving-data.ts', ' && last.index >= record.begins', '']],
  },
  'facts: a new owner keeps the set-user-ID bit': {
    story: 'src/volume/service/manage/creation.test.ts',
    edits: [['volume/service/manage/creation.ts', 'MODE.setUser | ', '']],
  },
  'facts: a directory loses its set-group-ID bit': {
    story: 'src/volume/service/manage/creation.test.ts',
    edits: [['volume/service/manage/creation.ts', ' && (mode & MODE.type) === MODE.file', '']],
  },
  'facts: any mark makes a member': {
    story: 'src/process/members.test.ts',
    edits: [['process/members.ts', 'startsWith(this.#scope.mark)', "startsWith('7')"]],
  },
  "facts: the node's ancestors are members": {
    story: 'src/process/members.test.ts',
    edits: [['process/members.ts', 'all.get(own.parent)', 'undefined']],
  },
  "facts: the mount's process is a member": {
    story: 'src/process/members.test.ts',
    edits: [['process/members.ts', ' && session !== owner', '']],
  },
  'facts: a reused process id stays a member': {
    story: 'src/process/members.test.ts',
    edits: [['process/members.ts', 'new Set(members.map(({ pid }) => pid))', 'pids']],
  },
  'facts: a process ends with its first thread': {
    story: 'src/process/members.test.ts',
    edits: [['process/processes.ts', 'Threads:\\t1\\n', 'Threads:']],
  },
  'facts: a container that only reads is no member': {
    story: 'src/process/members.test.ts',
    edits: [
      [
        'process/containers.ts',
        '!isSourceOf(mount, mark)',
        '!isSourceOf(mount, mark) || !mount.isWritable',
      ],
    ],
  },
  "facts: a backup's container is a member": {
    story: 'src/process/members.test.ts',
    edits: [['process/containers.ts', 'writers.has(String(containerKeyOf(mounts)))', 'true']],
  },
  'facts: placement forgets a departure': {
    story: 'src/cluster/catalog/placement/landscape.test.ts',
    edits: [
      [
        'cluster/catalog/placement/landscape.ts',
        ' && !catalog.departures.has(member.incarnation)',
        '',
      ],
    ],
  },
  'facts: placement forgets what has arrived': {
    story: 'src/cluster/catalog/placement/landscape.test.ts',
    edits: [['cluster/catalog/placement/landscape.ts', 'received.get(node)?.get(id) ?? 0', '0']],
  },
  'facts: placement expects a copy on a witness': {
    story: 'src/cluster/catalog/placement/landscape.test.ts',
    edits: [['cluster/catalog/placement/landscape.ts', "role !== 'witness'", 'true']],
  },
};
