import type { GroupDatabase } from '../../database/requests/group-database.ts';
import { moved } from '../../database/state/failure.ts';
import type { WriteCopy } from '../../replication/host/groups/found-on-copy.ts';
import type { Named } from '../control/agent.ts';
import type { Parts } from '../control/parts.ts';
import { requireRoomForCopy } from '../local/reserve-room.ts';

/** Timeout for catching up with the leader. */
const CATCH_UP_MS = 5000;

/** Checks for free disk space, and returns a function that copies the database to a file. */
export async function copying(
  { node }: Parts,
  { held, epoch }: Named,
  gap: number,
): Promise<{ write: WriteCopy; bytes: number; isEmpty: boolean }> {
  const use = <T>(run: (database: GroupDatabase) => Promise<T>): Promise<T> =>
    held.use(run).catch((error: unknown) => {
      throw held.isRemoved ? moved() : error;
    });
  return use(async (database) => {
    await database.caughtUp(CATCH_UP_MS);
    const { databaseBytes } = database.status();
    requireRoomForCopy(node.opened, databaseBytes);
    const write: WriteCopy = (path) => use((source) => source.copy(path, epoch, gap));
    return { write, bytes: databaseBytes, isEmpty: databaseBytes === 0 && database.pragmas === 0 };
  });
}
