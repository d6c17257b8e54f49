import { QuorliteError } from '../../base/pure/errors.ts';
import type { Catalog } from '../catalog/records.ts';
import type { Parts } from './parts.ts';

/** A feature that every member must know. */
export interface FormatNeed {
  /** The `RELEASE_FORMAT` of the release that added it. */
  readonly format: number;
  /** Continues "Cannot ". */
  readonly attempt: string;
}

/** A client gives its first attempt 10 s, and must learn before then who is in the way. */
const MEMBERS_MS = 7000;

/** How much longer a busy leader gets to note a format that all members have. */
const NOTE_MS = 20_000;

/**
 * Waits until the catalog says that all members have a format. In a new cluster that takes a few
 * transactions, so a missing note alone does not show an old release.
 *
 * @throws {QuorliteError} `membership` with the members that are in the way; `not-ready` if none is
 */
export async function awaitFormat(parts: Parts, need: FormatNeed): Promise<void> {
  const isNoted = ({ format }: Catalog): boolean => format >= need.format;
  for (const waitMs of [MEMBERS_MS, NOTE_MS]) {
    if (await parts.agent.until(isNoted, waitMs)) return;
    checkMembers(parts, need);
  }
  const reason = 'the leader has not yet recorded the releases of the nodes';
  const remedy = 'Try again, or see: quorlite status';
  throw new QuorliteError('not-ready', `Cannot ${need.attempt}: ${reason}. ${remedy}`);
}

function checkMembers({ node }: Parts, { format, attempt }: FormatNeed): void {
  const lacking = node.members
    .map(({ id, incarnation }) => ({ id, known: node.host.formatOf(incarnation) }))
    .filter(({ known }) => known === null || known < format)
    .sort((a, b) => a.id.localeCompare(b.id));
  if (lacking.length === 0) return;
  const reasons = lacking.map(({ id, known }) =>
    known === null
      ? `node ${id} is not connected, so its release is not known`
      : `node ${id} still runs an older release`,
  );
  const isUpgrade = lacking.some(({ known }) => known !== null);
  const verb = isUpgrade ? 'Finish the upgrade: start' : 'Start';
  const ids = lacking.map(({ id }) => id).join(', ');
  const remedy = `${verb} ${ids} with this release, or remove them`;
  throw new QuorliteError('membership', `Cannot ${attempt}: ${reasons.join('; ')}. ${remedy}`);
}
