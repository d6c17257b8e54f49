import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';

import { claimName } from '../../../src/volume/core/claim-name.ts';
import type { VolumeStatus } from '../../../src/volume/service/reports.ts';
import { ApiError, fetchJson } from '../../api/http.ts';
import { Dialog, TypeToConfirm } from '../../ui/dialog.tsx';
import { formatMoment } from '../../ui/format.ts';

/** A restore to `time`, or the undo of the restore that happened then. */
export interface AskedRestore {
  readonly kind: 'restore' | 'undo';
  readonly time: string;
  /** The other volumes that can go along. */
  readonly siblings: readonly string[];
}

interface RestoreProps extends AskedRestore {
  readonly status: VolumeStatus;
  readonly onDone: (message: string) => void;
  readonly onClose: () => void;
}

/** Confirms and runs a restore or an undo. */
export function RestoreDialog({
  kind,
  time,
  status,
  siblings,
  onDone,
  onClose,
}: RestoreProps): JSX.Element {
  const { volume, holder } = status;
  const isUndo = kind === 'undo';
  const moment = formatMoment(Date.parse(time));
  const token = useRef(newToken());
  const submit = async (form: FormData, signal: AbortSignal): Promise<void> => {
    const volumes = form.has('siblings') ? [volume, ...siblings] : [volume];
    const body = { volumes, token: token.current, ...(isUndo ? { undo: true } : { at: time }) };
    try {
      const call = { method: 'POST', body, signal } as const;
      const done = await fetchJson<{ volumes: { volume: string }[] }>('/volumes/restore', call);
      const names = done.volumes.map((one) => one.volume).join(', ');
      onDone(isUndo ? `Undid the restore of ${names}.` : `Restored ${names} to ${moment}.`);
    } catch (error) {
      // Without an outcome, a second attempt must only wait for the first: two undos cancel out.
      if (error instanceof ApiError && error.code !== 'unknown-outcome') token.current = newToken();
      throw error;
    }
  };
  return (
    <Dialog
      title={isUndo ? `Undo the restore of ${volume}?` : `Restore ${volume}?`}
      action={isUndo ? 'Undo' : 'Restore'}
      isDangerous
      onSubmit={submit}
      onClose={onClose}
    >
      <p>
        All files and SQLite databases go back to {isUndo && 'their state before the restore of '}
        <strong>{moment}</strong>. You can undo this while the history lasts.
      </p>
      {status.kind === 'application' && <p>A running application is killed, and starts again.</p>}
      {status.kind === 'attached' && holder !== null && (
        <p>The mount on {holder} ends, and the programs that were given the volume are killed.</p>
      )}
      {status.claim && holder !== null && (
        <p>
          The pods of the claim {claimName(status.claim)} start again, if they have a controller.
        </p>
      )}
      {siblings.length > 0 && (
        <label class="row">
          <input type="checkbox" name="siblings" defaultChecked />
          Together with {siblings.join(', ')}
        </label>
      )}
      <TypeToConfirm name={volume} />
    </Dialog>
  );
}

/** `randomUUID` exists only on pages with TLS or on localhost. */
function newToken(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}
