const INDEX_BYTES = 8;

/** Encodes the response to a ping, which is the applied index as a little-endian u64. */
export function encodePong(appliedIndex: number): Uint8Array {
  const body = new Uint8Array(INDEX_BYTES);
  new DataView(body.buffer).setBigUint64(0, BigInt(appliedIndex), true);
  return body;
}

/** Decodes the response to a ping. A malformed one has no index. Extra bytes are ignored. */
export function decodePong(body: Uint8Array): { readonly appliedIndex?: number } {
  if (body.length < INDEX_BYTES) return {};
  return { appliedIndex: Number(new DataView(body.buffer, body.byteOffset).getBigUint64(0, true)) };
}
