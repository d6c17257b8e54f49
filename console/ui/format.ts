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
  const date = new Date(time);
  const year = date.getFullYear() === new Date().getFullYear() ? undefined : 'numeric';
  const day = date.toLocaleDateString('en-GB', { day: 'numeric', month: 'short', year });
  return `${day}, ${formatTime(Date.parse(time))}`;
}

/** Like `formatDate`, with milliseconds. */
export function formatMoment(ms: number): string {
  const time = new Date(ms).toISOString();
  return formatDate(time) + time.slice(-5, -1);
}

/** Formats a timestamp as a local time of day, such as `14:03:59`. */
export function formatTime(ms: number): string {
  return new Date(ms).toLocaleTimeString('en-GB');
}
