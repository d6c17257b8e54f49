import { findFreePorts } from '../../src/base/net/free-ports.ts';

/**
 * The ports that examples in the docs may use. Tests map them to free ports in this order. Keep
 * 4001 to 4006 together, because `quorlite dev` uses consecutive ports.
 */
const PORTS: readonly number[] = [
  4001, 4002, 4003, 4004, 4005, 4006, 4007, 4008, 1234, 1235, 1236, 3001, 3002, 3003, 6001, 6002,
  7001, 7002, 7003, 7004, 7005, 7006, 8161, 8162, 50_051, 50_052, 50_053,
];
const PORT = new RegExp(String.raw`\b(?:${PORTS.join('|')})\b`, 'g');

/** Reserves a range of free ports for the examples of one page, and returns the first port. */
export async function findPortRange(): Promise<number> {
  const [first = 0] = await findFreePorts(PORTS.length);
  return first;
}

/** Replaces the example ports in `text` with ports from the range that starts at `first`. */
export function replacePorts(text: string, first: number): string {
  return text.replaceAll(PORT, (port) => String(first + PORTS.indexOf(Number(port))));
}
