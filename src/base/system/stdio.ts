/**
 * The one writer of standard output and standard error.
 *
 * A terminal gets no control character from any string, apart from tabs and the ends of lines.
 * Colours are objects beside the text, and erasing a line is a method, so no text can forge them.
 * A pipe or a file gets data unchanged.
 */

import { once } from 'node:events';
import { Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { styleText } from 'node:util';
import { isMainThread } from 'node:worker_threads';

import { isBytes } from '../pure/realms.ts';
import { visible, visibleJson, visibleLines } from '../pure/visible.ts';

/** A colour or a weight. */
export type Style =
  | 'bold'
  | 'dim'
  | 'gray'
  | 'red'
  | 'green'
  | 'yellow'
  | 'blue'
  | 'magenta'
  | 'cyan';

/** A piece of text, with or without a style. */
export type Span = string | { readonly style: Style; readonly text: string };

/** Text of which some parts may have a style. */
export type StyledText = string | readonly Span[];

type Written = (error?: Error | null) => void;

const DESCRIPTORS = { stdout: 1, stderr: 2 } as const;
const ERASE_LINE = '\r\x1b[K';

/** Turns the data for one terminal into text that cannot command it. */
export class TerminalText {
  /** Holds the start of a character that is split between two pieces of bytes. */
  readonly #decoder = new TextDecoder('utf-8', { ignoreBOM: true });

  /** Returns what the terminal gets for the next piece. */
  escape(piece: string | Uint8Array): string {
    if (isBytes(piece)) return visibleLines(this.#decoder.decode(piece, { stream: true }));
    return visibleLines(this.#decoder.decode() + piece);
  }
}

/** Standard output or standard error. */
export class StandardStream {
  readonly #name: keyof typeof DESCRIPTORS;
  readonly #terminal = new TerminalText();

  constructor(name: keyof typeof DESCRIPTORS) {
    this.#name = name;
  }

  get isTerminal(): boolean {
    // The stream of a worker thread is never a terminal, but writes through the main thread's.
    return isMainThread ? this.#stream.isTTY : isatty(DESCRIPTORS[this.#name]);
  }

  /** The width of the terminal, if there is one. */
  get columns(): number | undefined {
    return this.#stream.columns;
  }

  /**
   * Prints a message for people as one line. Control characters are escaped in a pipe too, because
   * messages are kept in logs and read later. A failure to write is ignored.
   */
  line(message: StyledText): void {
    this.#print(this.format(message));
  }

  /** Prints several messages, each as `line` does. */
  lines(messages: readonly StyledText[]): void {
    for (const message of messages) this.line(message);
  }

  /** Prints data and a line's end. It escapes as `write` does, but ignores a failure to write. */
  relay(line: StyledText): void {
    this.#print(this.#render(line, this.isTerminal ? visibleLines : (text) => text));
  }

  /** Returns what `line` prints, without the line's end. */
  format(message: StyledText): string {
    return this.#render(message, visible);
  }

  /** Writes data, or text of several lines. Returns false if the caller should await `drained`. */
  write(data: StyledText | Uint8Array, done?: Written): boolean {
    if (!this.isTerminal) {
      const exact = isBytes(data) ? data : this.#render(data, (text) => text);
      return this.#stream.write(exact, done);
    }
    const escape = (piece: string | Uint8Array): string => this.#terminal.escape(piece);
    return this.#stream.write(isBytes(data) ? escape(data) : this.#render(data, escape), done);
  }

  /** Like `write`, for lines of JSON. They keep their values on a terminal too. */
  writeJson(lines: string, done?: Written): boolean {
    return this.write(this.isTerminal ? visibleJson(lines) : lines, done);
  }

  /** Replaces the current line of a terminal with `text`. Elsewhere, it writes nothing. */
  redraw(text: string): void {
    if (this.isTerminal) this.#stream.write(ERASE_LINE + visible(text));
  }

  /** Resolves when the stream takes more data. */
  async drained(): Promise<void> {
    await once(this.#stream, 'drain');
  }

  /** Returns a stream that treats data as `write` does. The caller must not end it. */
  writable(): Writable {
    if (!this.isTerminal) return this.#stream;
    return new Writable({ write: (bytes: Uint8Array, _, done) => void this.write(bytes, done) });
  }

  get #stream(): NodeJS.WriteStream {
    return process[this.#name];
  }

  #print(line: string): void {
    if (this.#name === 'stdout') console.log(line);
    else console.error(line);
  }

  #render(text: StyledText, escape: (text: string) => string): string {
    if (typeof text === 'string') return escape(text);
    const pieces = text.map((span) => {
      if (typeof span === 'string') return escape(span);
      return styleText(span.style, escape(span.text), { stream: this.#stream });
    });
    return pieces.join('');
  }
}

/** Standard output. */
export const stdout: StandardStream = new StandardStream('stdout');

/** Standard error. */
export const stderr: StandardStream = new StandardStream('stderr');

/** Returns `text` without its styles. */
export function unstyled(text: StyledText): string {
  if (typeof text === 'string') return text;
  return text.map((span) => (typeof span === 'string' ? span : span.text)).join('');
}
