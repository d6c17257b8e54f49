import type { Callable } from '../driver/functions.ts';
import type { Link } from '../driver/link.ts';
import { notOpen } from './errors.ts';

/** What the statements of a connection share, and the rules for when they may run. */
export class State {
  readonly link: Link;
  /** The option `verbose`. */
  readonly logger: Callable | null;
  /** The default of `safeIntegers`. */
  hasBigints = false;
  isUnsafe = false;
  /** How many iterators are open. */
  iterators = 0;

  constructor(link: Link, logger: Callable | null) {
    this.link = link;
    this.logger = logger;
  }

  /** A callback may not use its connection. */
  requireNoCallback(): void {
    if (this.link.callbacks > 0) throw busy();
  }

  /** For a query, which may run while iterators are open. */
  requireReadable(): void {
    if (!this.link.isOpen) throw notOpen();
    this.requireNoCallback();
  }

  /** For a write, which could change what an iterator returns. */
  requireWritable(): void {
    this.requireReadable();
    if (this.iterators > 0 && !this.isUnsafe) throw busy();
  }

  /** For what would invalidate an open iterator. */
  requireIdle(): void {
    this.requireReadable();
    if (this.iterators > 0) throw busy();
  }

  /** Passes `sql` to the logger, and throws what that throws. */
  log(sql: string): void {
    const { link, logger } = this;
    link.call(() => link.callback(() => logger?.(sql)));
  }
}

function busy(): TypeError {
  return new TypeError('This database connection is busy executing a query');
}
