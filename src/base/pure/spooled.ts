/** Bytes that were moved from memory to a temporary file. */
export interface SpooledBytes {
  readonly length: number;
  /** Returns a new copy. @throws {QuorliteError} `disk` if the file is unreadable or has changed */
  read(): Uint8Array;
  /** Frees the space. The bytes must not be read afterwards. */
  release(): void;
}
