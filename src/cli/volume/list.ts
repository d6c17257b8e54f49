import {
  completeSettings,
  rowsSetIn,
  SETTING_ROWS,
  type VolumeSetting,
} from '../../sqlite/request/volume-settings.ts';
import { type ClaimCandidate, claimLabel } from '../../volume/core/claim-name.ts';
import type { DroppedVolume } from '../../volume/service/manage/listing.ts';
import type { VolumesStatus, VolumeStatus } from '../../volume/service/reports.ts';
import { askAny } from '../cluster/members.ts';
import { connectTo } from '../connect.ts';
import { bytesText, columnLines, print } from '../output.ts';
import type { VolumeListOptions } from './options.ts';
import { REPORT_MS } from './status.ts';

/** `quorlite volume list`: resolves with the exit code. */
export async function showVolumeList(options: VolumeListOptions): Promise<number> {
  await using port = await connectTo(options);
  const { volumes, dropped } = (await askAny(port, '/volumes', REPORT_MS)) as VolumesStatus;
  if (options.dropped) print(options, { dropped }, droppedLines(dropped));
  else print(options, { volumes: volumes.map(summaryOf) }, volumeLines(volumes));
  return 0;
}

function summaryOf(status: VolumeStatus): object {
  const { volume, kind, state, isLeftOut, holder, sizeBytes, claim } = status;
  return { volume, kind, state, isLeftOut, holder, sizeBytes, ...completeSettings(status), claim };
}

function volumeLines(volumes: readonly VolumeStatus[]): string[] {
  if (volumes.length === 0) return ['The cluster has no volume. See: quorlite help volume create'];
  const used = new Set(volumes.flatMap(rowsSetIn));
  const settings = SETTING_ROWS.filter((row) => row.column !== undefined || used.has(row));
  const rows = volumes.map((one) => [
    one.volume,
    one.kind === 'attached' ? 'attach' : 'run',
    one.isLeftOut === true ? 'left-out' : one.state,
    one.holder ?? '-',
    one.sizeBytes === null ? '?' : bytesText(one.sizeBytes),
    ...settings.map((row) => cellOf(one, row)),
  ]);
  const columns = settings.map(({ column, flag }) => column ?? flag.toUpperCase());
  const head = ['VOLUME', 'MODE', 'STATE', 'HOLDER', 'SIZE', ...columns];
  return columnLines(withClaims([head, ...rows], volumes));
}

function cellOf(status: VolumeStatus, row: VolumeSetting): string {
  if (!rowsSetIn(status).includes(row)) return '-';
  const value = status[row.name];
  return row.type.kind === 'size' ? bytesText(Number(value)) : row.type.toText(value);
}

function droppedLines(dropped: readonly DroppedVolume[]): string[] {
  if (dropped.length === 0) return ['The cluster keeps no dropped volume.'];
  const rows = dropped.map((one) => [
    one.volume,
    String(one.id),
    one.droppedAt,
    one.mayEndEarly === true ? `${one.keptUntil} at most` : one.keptUntil,
  ]);
  return columnLines(withClaims([['VOLUME', 'ID', 'DROPPED', 'KEPT UNTIL'], ...rows], dropped));
}

/** Inserts the column CLAIM after the names, if any volume has a claim. */
function withClaims(table: string[][], volumes: readonly ClaimCandidate[]): string[][] {
  if (!volumes.some(({ claim }) => claim)) return table;
  const column = ['CLAIM', ...volumes.map(({ claim }) => claim && claimLabel(claim))];
  return table.map((row, at) => row.toSpliced(1, 0, column[at] ?? '-'));
}
