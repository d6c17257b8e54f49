/** The bytes of each unit in which options give a size. */
export const SIZE_UNITS: Readonly<Record<string, number>> = {
  B: 1,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  TiB: 2 ** 40,
  KB: 1e3,
  MB: 1e6,
  GB: 1e9,
  TB: 1e12,
};

/** Reads a size such as `64MiB`. Returns null for any other text. */
export function toBytes(value: string): number | null {
  const parts = /^(\d{1,15}(?:\.\d{1,6})?) ?(B|KiB|MiB|GiB|TiB|KB|MB|GB|TB)?$/.exec(value);
  if (parts === null) return null;
  return Math.round(Number(parts[1]) * (SIZE_UNITS[parts[2] ?? 'B'] ?? NaN));
}
