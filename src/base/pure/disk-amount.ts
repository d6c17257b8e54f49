import { toBytes } from './size-units.ts';

/** An amount of disk space. A percentage follows the size of its file system. */
export type DiskAmount =
  | { readonly kind: 'bytes'; readonly bytes: number }
  | { readonly kind: 'percent'; readonly percent: number };

/** No disk space. */
export const NO_DISK_AMOUNT: DiskAmount = { kind: 'bytes', bytes: 0 };

const BYTES_MAX = 64 * 2 ** 40;

/** Says what `parseDiskAmount` takes. */
export const DISK_AMOUNT_RULE =
  'it must be a size up to 64TiB, such as 10GiB, or a percentage below 100, such as 17%';

/** Returns null unless the text follows `DISK_AMOUNT_RULE`. */
export function parseDiskAmount(text: string): DiskAmount | null {
  const percent = /^(\d{1,2}(?:\.\d{1,6})?) ?%$/.exec(text)?.[1];
  if (percent !== undefined) return { kind: 'percent', percent: Number(percent) };
  const bytes = toBytes(text);
  return bytes === null || bytes > BYTES_MAX ? null : { kind: 'bytes', bytes };
}
