/** `1,234`, or `0.25` for small numbers. */
export function formatNumber(value: number): string {
  return value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 2 : 0 });
}

/** `1 row`, `2 rows`. */
export function formatCount(count: number, noun: string): string {
  return `${formatNumber(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** `83 MB`; a dash if the size is not known. */
export function formatBytes(bytes: number | undefined): string {
  if (bytes === undefined) return '–';
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${formatNumber(bytes / 1000 ** power)} ${['B', 'kB', 'MB', 'GB', 'TB'][power] ?? ''}`;
}

/** `14:03:59` in the local time zone. */
export function formatTime(ms: number): string {
  return new Date(ms).toLocaleTimeString('en-GB');
}
