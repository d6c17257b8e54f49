import type { WebSocket } from 'ws';

/**
 * Answers a WebSocket client's pings, with at most one pong queued at a time. The automatic pongs
 * of `ws` pile up without limit if the client does not read, so the server must set `autoPong` to
 * false. RFC 6455, section 5.5.3, allows answering only the latest of several pings.
 */
export function answerPings(client: WebSocket): void {
  let isSending = false;
  let unanswered: Buffer | null = null;
  const onPing = (data: Buffer): void => {
    unanswered = isSending ? data : null;
    if (isSending) return;
    isSending = true;
    client.pong(data, false, () => {
      isSending = false;
      if (unanswered !== null) onPing(unanswered);
    });
  };
  client.on('ping', onPing);
}
