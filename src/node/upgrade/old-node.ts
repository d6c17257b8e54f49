import type { Disk } from '../../base/disk/disk.ts';
import { ByteReader, decodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { conclude, type RecoveredGroup } from '../../replication/journal/conclude.ts';
import { Ledger } from '../../replication/journal/ledger.ts';
import { MetaFile } from '../../replication/journal/meta.ts';
import { recover } from '../../replication/journal/recover.ts';
import { RESTORE_OR_REJOIN } from '../../replication/journal/report.ts';
import { findSegments, hasSegments } from '../../replication/journal/segment-files.ts';
import type { Identity } from '../../replication/journal/segment.ts';
import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import { type Config, PLAIN_ROLE } from '../../replication/raft/config.ts';
import { unlimitedMemory } from '../../replication/raft/log-memory.ts';
import { readMany } from './replay/command.ts';

/** Release 0.1 had one Raft group, for the members and the database. */
export const GROUP = 1;

/**
 * Reads the log of a node of release 0.1, and changes no data. Returns null if there is none. The
 * journal has today's format, except that a configuration is JSON.
 *
 * @throws {QuorliteError} `corrupt`, `wrong-incarnation`, `disk`
 */
export function readLog(disk: Disk, path: string, identity: Identity): RecoveredGroup | null {
  const directory = `${path}/journal`;
  if (!disk.exists(`${path}/meta`)) {
    if (!disk.exists(directory) || !hasSegments(disk, directory)) return null;
    throw new QuorliteError('corrupt', `${path}/meta is missing. ${RESTORE_OR_REJOIN}`);
  }
  const file = MetaFile.open(disk, `${path}/meta`, identity);
  const { meta } = file;
  file.close();
  const { used, spares } = findSegments(disk, directory, identity);
  const newest = [...used, ...spares].at(-1)?.header.seq ?? 0;
  if (meta.segment > newest) {
    const text = `the newest segment in ${directory} is missing. ${RESTORE_OR_REJOIN}`;
    throw new QuorliteError('corrupt', text);
  }
  const recovered = recover({
    disk,
    directory,
    used,
    newSegment: newest + 1,
    durableHint: meta.durableSeq,
    decodeConfig: (bytes) => withRoles(JSON.parse(decodeText(bytes)) as Config),
    ledger: new Ledger(),
    logMemory: unlimitedMemory(),
  });
  const log = conclude(recovered, meta).groups.get(GROUP) ?? null;
  if (log !== null || recovered.lossy === null) return log;
  const hardState = { term: 0, vote: null };
  return { hardState, mark: null, entries: [], commit: 0, recovering: recovered.lossy };
}

/** Returns the newest configuration in a log, committed or not. */
export function newestConfig(log: RecoveredGroup | null): Config {
  const entry = log?.entries.findLast(({ kind }) => kind === 'config');
  return entry === undefined ? (log?.mark?.config ?? EMPTY_CONFIG) : decodeConfigEntry(entry.data);
}

/** Decodes a configuration entry. Unlike today, its members have no length prefix. */
export function decodeConfigEntry(bytes: Uint8Array): Config {
  const reader = new ByteReader(bytes, 1);
  const names = (): string[] => readMany(reader, reader.varint(), () => reader.text());
  return {
    voters: names(),
    votersOutgoing: names(),
    learners: names(),
    learnersNext: names(),
    autoLeave: reader.u8() === 1,
    members: readMany(reader, reader.varint(), () => ({
      id: reader.text(),
      incarnation: reader.text(),
      peerAddress: reader.text(),
      clientAddress: reader.text(),
      ...PLAIN_ROLE,
    })),
  };
}

function withRoles(config: Config): Config {
  return { ...config, members: config.members.map((member) => ({ ...member, ...PLAIN_ROLE })) };
}
