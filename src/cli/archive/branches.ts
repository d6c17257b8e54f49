/** Describes the branches of an archive for `list` and `verify`. */

import { sh } from '../../base/pure/sh.ts';
import type { Archive } from '../../cluster/archive/branches/archive.ts';
import {
  type ExclusiveWrites,
  KnownStates,
  writesOnlyIn,
  writesText,
} from '../../cluster/archive/branches/exclusive.ts';
import { urlOfBranch } from '../../cluster/archive/branches/folders.ts';
import type { Branch } from '../../cluster/archive/branches/read.ts';
import { type Closing, closingOf, openIn } from '../../cluster/archive/branches/records.ts';
import { timeText } from '../../database/history/moment.ts';

const REASONS = {
  restore: 'a restore',
  recovery: 'a recovery',
  divergence: 'a rollback or a copy of the data directories',
};

/** Returns the lines above the databases of a branch. The only branch needs none. */
export function headingOf(archive: Archive, branch: Branch): string[] {
  if (archive.branches.length === 1) return [];
  const fork = branch.manifest?.fork;
  const writes = writesOnlyInBranch(archive, branch);
  const lines = [`Branch ${branch.id}: ${stateText(closingOf(archive.branches, branch))}.`];
  if (fork !== undefined) {
    const parent = fork.parent ?? 'a lost branch';
    lines.push(
      `It follows ${parent} since ${timeText(fork.sinceMs)}, after ${REASONS[fork.reason]}.`,
    );
  }
  if (writes.length > 0) lines.push(`Only it has ${writesText(writes)}.`);
  return lines;
}

/** Returns the lines that say how to choose, if a restore would ask for that. */
export function choiceLines({ branches, access }: Archive): string[] {
  const open = openIn(branches);
  if (open.length === 1) return [];
  const urls = (open.length > 0 ? open : branches).map(({ id }) => sh`${urlOfBranch(access, id)}`);
  return [
    'A restore must choose a branch. Give it one of these URLs:',
    ...urls.map((url) => `  ${url}`),
  ];
}

/** Describes a branch for `--json`. */
export function branchDocumentOf(archive: Archive, branch: Branch): object {
  const { id, manifest } = branch;
  const closing = closingOf(archive.branches, branch);
  const timeOf = (clockMs: number | null = null): string | null =>
    clockMs === null ? null : timeText(clockMs);
  const only = writesOnlyInBranch(archive, branch).map(({ kind, name, clockMs }) => ({
    kind,
    name,
    until: timeOf(clockMs),
  }));
  return {
    id,
    url: urlOfBranch(archive.access, id),
    isOpen: closing === null,
    parent: manifest?.fork?.parent ?? null,
    reason: manifest?.fork?.reason ?? null,
    since: timeOf(manifest?.fork?.sinceMs),
    closedAt: timeOf(closing?.atMs),
    settledAt: timeOf(closing?.settledMs),
    only,
  };
}

/** The runs that have shown a branch to be contained may have expired since. */
function writesOnlyInBranch({ branches }: Archive, branch: Branch): ExclusiveWrites[] {
  const closing = closingOf(branches, branch);
  if (branch.manifest === null || closing?.isContained === true) return [];
  const others = branches.flatMap((one) => (one === branch ? [] : (one.manifest ?? [])));
  const states = KnownStates.of(others);
  return writesOnlyIn(branch.manifest, (state) => states.contain(state));
}

function stateText(closing: Closing | null): string {
  if (closing === null) return 'open';
  const closed = `closed at ${timeText(closing.atMs)}`;
  if (closing.settledMs === null) return `${closed}, and kept until its loss is dismissed`;
  return `${closed}, and deleted one retention after ${timeText(closing.settledMs)}`;
}
