import type { StreamPort } from './answer-port.ts';

/**
 * A fake response that records its output. Its simulated client does not read the response until
 * the test calls `take`.
 */
export class RecordedAnswer implements StreamPort {
  shouldKeepAlive = true;
  writableEnded = false;
  closed = false;
  status = 0;
  body = '';
  readonly timeoutsMs: number[] = [];
  /** Simulates the client reading the whole response. */
  take: () => void = () => {};

  writeHead(status: number): void {
    this.status = status;
  }

  write(piece: string | Uint8Array): void {
    this.body += Buffer.from(piece).toString();
  }

  async stream(pieces: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const piece of pieces) this.write(piece);
    this.end('');
  }

  end(rest: string): void {
    this.body += rest;
    this.writableEnded = true;
  }

  once(_event: 'close', left: () => void): void {
    this.take = left;
  }

  setTimeout(ms: number): void {
    this.timeoutsMs.push(ms);
  }

  destroy(): void {
    this.closed = true;
  }

  get statusCode(): number {
    return this.status;
  }

  onDisconnect(): void {}
  cork(): void {}
  uncork(): void {}
}
