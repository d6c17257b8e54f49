import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import { Failure } from './parts.tsx';

/** A modal form. */
export interface DialogProps {
  readonly title: string;
  /** The label of the submit button; without it the dialog only informs. */
  readonly action?: string;
  readonly isDangerous?: boolean;
  /** The dialog closes if this succeeds, and shows the error otherwise. */
  readonly onSubmit?: (form: FormData, signal: AbortSignal) => unknown;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** Cancelling a running action keeps the dialog open, so that the user sees the outcome. */
export function Dialog({
  title,
  action,
  isDangerous,
  onSubmit,
  onClose,
  children,
}: DialogProps): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  const [running, setRunning] = useState<AbortController | null>(null);
  const [error, setError] = useState<Error | null>(null);
  useLayoutEffect(() => element.current?.showModal(), []);
  const close = (): void => {
    element.current?.close();
    onClose();
  };
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    const stop = new AbortController();
    setRunning(stop);
    setError(null);
    try {
      await onSubmit?.(new FormData(event.target as HTMLFormElement), stop.signal);
      close();
    } catch (cause) {
      setError(cause as Error);
      setRunning(null);
    }
  };
  const cancel = (event: Event): void => {
    // A dismissed file picker fires `cancel`, too.
    if (event.target !== event.currentTarget) return;
    event.preventDefault();
    if (running === null) close();
    else running.abort();
  };
  // A second Escape closes a dialog even if `cancel` was prevented.
  const onForcedClose = (): void => {
    if (element.current !== null) onClose();
  };
  return (
    <dialog onClose={onForcedClose} ref={element} aria-label={title} onCancel={cancel}>
      <form class="stack" onSubmit={(event) => void submit(event)}>
        <h2>{title}</h2>
        {children}
        <Failure error={error} />
        <div class="row end">
          <button type="button" onClick={cancel}>
            {action === undefined ? 'Close' : 'Cancel'}
          </button>
          {action !== undefined && (
            <button class={isDangerous ? 'danger' : 'primary'} disabled={running !== null}>
              {running === null ? action : 'Working…'}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

/** A field that blocks its form until the user has typed `name`. */
export function TypeToConfirm({ name }: { readonly name: string }): JSX.Element {
  const pattern = name.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  return (
    <label>
      <span>
        Type <code>{name}</code> to confirm
      </span>
      <input required pattern={pattern} autocomplete="off" autocapitalize="off" />
    </label>
  );
}

/** The text of a form field; empty if there is none. */
export function field(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === 'string' ? value : '';
}
