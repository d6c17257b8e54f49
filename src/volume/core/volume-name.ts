/** The name of a volume's database adds a prefix, and has 64 characters at most. */
export const VOLUME_NAME_LENGTH_MAX = 48;

const CHARACTERS = 'letters, digits, "_", "-" or "."';
const FORBIDDEN = /[^\p{L}\p{N}_.-]/gu;

/** What `isVolumeName` accepts, for messages and help. */
export const VOLUME_NAME_RULE: string = `1 to ${VOLUME_NAME_LENGTH_MAX} ${CHARACTERS}`;

/** Whether a volume can have this name. It is then also a file name, and one word in a shell. */
export function isVolumeName(name: string): boolean {
  return name.length <= VOLUME_NAME_LENGTH_MAX && name.search(FORBIDDEN) < 0 && /[^.]/.test(name);
}

/** Replaces the characters of a folder's name that a volume's name cannot have. */
export function defaultVolumeName(folderName: string): string {
  return folderName.normalize('NFC').replaceAll(FORBIDDEN, '_');
}
