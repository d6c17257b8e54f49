import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { finished } from 'node:stream/promises';

import { readPemFile } from '../../base/system/settings-file.ts';
import type { SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { Target } from './target.ts';

/** How much of an error response is quoted in the error message. */
const REASON_LENGTH_MAX = 200;

/** Posts each batch to `url`. A 2xx response acknowledges the batch. */
export function openHttp(url: string, sink: SinkSettings): Target {
  const isSecure = url.startsWith('https:');
  const read = (file: string): string | undefined => (file === '' ? undefined : readPemFile(file));
  const agent = isSecure
    ? new HttpsAgent({
        keepAlive: true,
        ca: read(sink.caFile),
        cert: read(sink.certFile),
        key: read(sink.keyFile || sink.certFile),
        rejectUnauthorized: !sink.insecure,
        ...(sink.serverName === '' ? {} : { servername: sink.serverName }),
      })
    : new HttpAgent({ keepAlive: true });
  return {
    async send({ body }, signal) {
      const headers = {
        'Content-Type': 'application/json',
        'Content-Length': Buffer.byteLength(body),
      };
      const { promise, resolve, reject } = Promise.withResolvers<string | null>();
      const post = isSecure ? httpsRequest : httpRequest;
      const request = post(url, { method: 'POST', agent, headers, signal }, (response) => {
        const { statusCode = 0 } = response;
        const isAccepted = statusCode >= 200 && statusCode < 300;
        let said = '';
        response.setEncoding('utf8').on('data', (piece: string) => {
          said += piece.slice(0, REASON_LENGTH_MAX - said.length);
        });
        finished(response).then(() => resolve(isAccepted ? null : `${statusCode} ${said}`), reject);
      });
      request.once('error', reject).end(body);
      const refusal = await promise;
      if (refusal !== null) throw new Error(`The receiver answered ${refusal.trim()}`);
    },
    close: () => {
      agent.destroy();
      return Promise.resolve();
    },
  };
}
