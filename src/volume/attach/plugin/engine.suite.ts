import { type IncomingMessage, request } from 'node:http';
import { json } from 'node:stream/consumers';

/** Sends a call of `VolumeDriver` as an engine does. Rejects with the `Err` of a failed one. */
export async function callPlugin(
  { socket, ...options }: { readonly socket: string; readonly signal?: AbortSignal },
  call: string,
  body: object,
): Promise<Record<string, unknown>> {
  const target = { ...options, socketPath: socket, method: 'POST', path: `/VolumeDriver.${call}` };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(target, resolve).on('error', reject).end(JSON.stringify(body));
  });
  const answer = (await json(response)) as Record<string, unknown>;
  if (response.statusCode !== 200) throw new Error(String(answer['Err']));
  return answer;
}
