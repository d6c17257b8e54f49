import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { ChainReport } from '../../chain/report.ts';

/** One node's status reports, one for each replication chain that the node takes part in. */
export type Reports = ReadonlyMap<GroupId, ChainReport>;

/**
 * The format version of status reports. The decoder rejects other versions, but ignores unknown
 * flags and extra bytes at the end of a report.
 */
const FORMAT = 1;

/** The flags of a report. The position in this array is the bit number. */
const FLAGS = [
  'isRecovering',
  'shouldLeave',
  'needsEpoch',
  'hasBegun',
  'isCaughtUp',
  'isBlocked',
] as const;

/**
 * The highest epoch (version number of a replication chain's membership) accepted in a report. An
 * epoch is stored on disk in four bytes, and this limit leaves room for further increments.
 */
const EPOCH_MAX = 2 ** 31;

/** Encodes status reports as a message body. */
export function encodeReports(reports: Reports): Uint8Array {
  const writer = new ByteWriter().u8(FORMAT);
  for (const [group, report] of reports) {
    const fields = new ByteWriter(32).varint(group).varint(report.epoch);
    fields.varint(report.lastIndex).varint(report.lastEpoch);
    fields.u8(FLAGS.reduce((bits, name, bit) => bits | (Number(report[name]) << bit), 0));
    writer.blob(fields.view());
  }
  return writer.view();
}

/** Decodes the output of `encodeReports`. Returns null if it is malformed. */
export function decodeReports(body: Uint8Array): Reports | null {
  const reader = new ByteReader(body);
  if (reader.u8() !== FORMAT) return null;
  const reports = new Map<GroupId, ChainReport>();
  while (reader.left > 0) {
    const fields = new ByteReader(reader.blob());
    const group = fields.varint();
    const log = { epoch: fields.varint(), lastIndex: fields.varint(), lastEpoch: fields.varint() };
    const bits = fields.u8();
    if (reader.failed || fields.failed || log.epoch > EPOCH_MAX) return null;
    const flags = Object.fromEntries(FLAGS.map((name, bit) => [name, ((bits >> bit) & 1) === 1]));
    reports.set(group, { ...log, ...(flags as Record<(typeof FLAGS)[number], boolean>) });
  }
  return reports;
}
