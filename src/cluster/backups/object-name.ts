/** Adds a prefix to the last segment of a name: `a/b` becomes `a/PREFIX_b`. */
export function prefixed(name: string, prefix: string): string {
  const at = name.lastIndexOf('/') + 1;
  return `${name.slice(0, at)}${prefix}_${name.slice(at)}`;
}

/** Adds a timestamp to a backup name, in rqlite's format: `a/20260131235959_b`. */
export function timed(name: string, time: Date): string {
  return prefixed(name, time.toISOString().replaceAll(/\D/g, '').slice(0, 14));
}

/** Returns the name of the JSON file that identifies the newest backup stored under `name`. */
export function recordName(name: string): string {
  return `${name}.newest.json`;
}

/**
 * Whether `object` is a backup called `name` (with or without a timestamp), or the `.newest.json`
 * object that describes the newest such backup.
 */
export function belongsTo(name: string, object: string): boolean {
  const isRecord = object === recordName(name);
  return isRecord || object.replace(/(?<=^|\/)\d{14}_(?=[^/]*$)/, '') === name;
}
