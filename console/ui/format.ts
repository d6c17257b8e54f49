/** Formats a number such as `1,234`. Numbers below 10 get up to two decimals, as in `0.25`. */
export function formatNumber(value: number): string {
  return value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 2 : 0 });
}

/** Formats a count with a singular or plural noun, such as `1 row` or `2 rows`. */
export function formatCount(count: number, noun: string): string {
  return `${formatNumber(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats a size such as `83 MB`. Returns a dash if the size is unknown. */
export function formatBytes(bytes: number | undefined): string {
  if (bytes === undefined) return '–';
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${formatNumber(bytes / 1000 ** power)} ${['B', 'kB', 'MB', 'GB', 'TB'][power] ?? ''}`;
}

/** Formats an RFC 3339 time as a local date and time, such as `31 Jan, 14:03:59`. */
export function formatDate(time: string): string {
  const day = new Date(time).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' });
  return `${day}, ${formatTime(Date.parse(time))}`;
}

/** Formats a timestamp as a local time of day, such as `14:03:59`. */
export function formatTime(ms: number): string {
  return new Date(ms).toLocaleTimeString('en-GB');
}
