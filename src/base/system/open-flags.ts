/**
 * Linux's flag for a descriptor that only names its file. Such a descriptor needs no right to read,
 * opens no device, and releases no lock when it is closed. Node has no constant for the flag.
 */
export const O_PATH: number = 0o10_000_000;
