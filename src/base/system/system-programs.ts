import fs from 'node:fs';

/** The environment of the system's own programs. */
export const SYSTEM_ENVIRONMENT: NodeJS.ProcessEnv = {
  PATH: '/usr/bin:/bin:/usr/sbin:/sbin:/run/current-system/sw/bin',
};

/** Returns the path of one of the system's own programs, or null if it is not installed. */
export function findSystemProgram(name: string): string | null {
  const folders = String(SYSTEM_ENVIRONMENT['PATH']).split(':');
  return folders.map((folder) => `${folder}/${name}`).find(fs.existsSync) ?? null;
}
