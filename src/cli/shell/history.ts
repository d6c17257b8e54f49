import { appendFileSync, chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';

const LINES_MAX = 1000;
/** Owner-only permissions, because the history may contain secrets. */
const PRIVATE = { directory: 0o700, file: 0o600 } as const;

/** The input history, stored in a file that only its owner can read. */
export interface History {
  /** The entries, newest first. readline adds each typed line to this array. */
  readonly lines: string[];
  /** Stores several lines as one entry, so that the Up key recalls the whole statement. */
  add(typed: readonly string[]): void;
}

/** Opens the history under XDG_STATE_HOME. If the file is not writable, history stays in memory. */
export function openHistory(env: Readonly<Record<string, string | undefined>>): History {
  const state = env['XDG_STATE_HOME'] ?? '';
  const base = state === '' ? path.join(os.homedir(), '.local', 'state') : state;
  return openHistoryFile(path.join(base, 'quorlite', 'history'));
}

/** Opens the history stored in `file`. */
export function openHistoryFile(file: string): History {
  const kept = readLines(file);
  let writable = prepare(file, kept);
  const lines = kept.toReversed();
  return {
    lines,
    add(typed) {
      const entry = typed.map((line) => line.trim()).join(' ');
      if (entry.trim() === '') return;
      for (const line of typed) {
        const at = lines.indexOf(line);
        if (at >= 0) lines.splice(at, 1);
      }
      lines.unshift(entry);
      if (!writable) return;
      try {
        appendFileSync(file, `${entry}\n`, { mode: PRIVATE.file });
      } catch {
        writable = false;
      }
    },
  };
}

function readLines(file: string): string[] {
  try {
    const lines = readFileSync(file, 'utf8').split('\n');
    return lines.filter((line) => line !== '').slice(-LINES_MAX);
  } catch {
    // The file is missing or unreadable, so start with an empty history.
    return [];
  }
}

/** Makes the history file private and trims old entries. Returns false if it is not writable. */
function prepare(file: string, lines: readonly string[]): boolean {
  try {
    mkdirSync(path.dirname(file), { recursive: true, mode: PRIVATE.directory });
    writeFileSync(file, lines.map((line) => `${line}\n`).join(''), { mode: PRIVATE.file });
    chmodSync(file, PRIVATE.file);
    return true;
  } catch {
    return false;
  }
}
