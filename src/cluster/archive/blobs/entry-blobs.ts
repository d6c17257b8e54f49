import { must } from '../../../base/pure/assert.ts';
import { blobUsesIn } from '../../../database/blobs/use.ts';
import { decodeHead, entriesOf } from '../../../database/history/block.ts';
import type { Entries } from '../sources.ts';
import { BlobRefSet } from './ref-set.ts';

/** Entries wait for about this much content at most, so that a long upload makes progress. */
const CONTENT_BYTES_MAX = 268_435_456;

/** Adds `blobs` to the entries of a folder if they name any. It may leave the last ones out. */
export function withNamedBlobs(entries: Entries): Entries {
  const refs = new BlobRefSet();
  const blocks: Uint8Array[] = [];
  let { after: end } = entries;
  let bytes = 0;
  for (const block of entries.blocks) {
    if (bytes >= CONTENT_BYTES_MAX) break;
    for (const { index, data } of entriesOf(block))
      for (const use of index > end.index ? blobUsesIn({ kind: 'normal', data }) : []) {
        refs.addAll(use.refs);
        bytes += use.bytes;
      }
    blocks.push(block);
    end = must(decodeHead(block), () => 'A block of entries is malformed').to;
  }
  const blobs = [...refs];
  const rest = blocks.length < entries.blocks.length ? 'more' : entries.rest;
  return blobs.length === 0 ? entries : { ...entries, blocks, end, rest, blobs };
}
