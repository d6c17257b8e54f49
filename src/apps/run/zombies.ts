import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** The places of fields in /proc/PID/stat, counted from the one after the name; see proc(5). */
const FIELD = { state: 0, group: 2, threads: 17 } as const;

/**
 * Whether all processes of `group` have ended, and only wait to be reaped. In a container without
 * an init, nobody reaps them. Returns false where /proc does not tell.
 */
export function hasOnlyZombies(group: number): boolean {
  if (!existsSync('/proc/self/stat')) return false;
  const members = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(fieldsOf)
    .filter((fields) => Number(fields[FIELD.group]) === group);
  return members.length > 0 && members.every(isZombie);
}

/** The state is that of the first thread, which others may outlive. */
function isZombie(fields: readonly string[]): boolean {
  return fields[FIELD.state] === 'Z' && fields[FIELD.threads] === '1';
}

/** Returns no fields for a process that is gone. */
function fieldsOf(pid: string): readonly string[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
}
