import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import { Failure } from './parts.tsx';

/** The properties of a modal dialog that contains a form. */
export interface DialogProps {
  readonly title: string;
  /** The label of the submit button. If omitted, the dialog has only a Close button. */
  readonly action?: string;
  readonly isDangerous?: boolean;
  readonly isWide?: boolean;
  /** False disables the submit button. */
  readonly isReady?: boolean;
  /** Handles the submitted form. The dialog closes on success, and shows the error on failure. */
  readonly onSubmit?: (form: FormData, signal: AbortSignal) => unknown;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/**
 * A modal dialog with a form. If the user cancels while the form is being submitted, the request is
 * aborted but the dialog stays open to show the outcome.
 */
export function Dialog({
  title,
  action,
  isDangerous,
  isWide,
  isReady = true,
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
    // Ignore the `cancel` event that bubbles up from a file input when its picker is dismissed.
    if (event.target !== event.currentTarget) return;
    event.preventDefault();
    if (running === null) close();
    else running.abort();
  };
  // If the user presses Escape twice, the browser closes the dialog, and `preventDefault()` cannot
  // stop it. Tell the parent component that the dialog has closed.
  const onForcedClose = (): void => {
    if (element.current !== null) onClose();
  };
  return (
    <dialog
      class={isWide ? 'wide' : undefined}
      onClose={onForcedClose}
      ref={element}
      aria-label={title}
      onCancel={cancel}
    >
      <form class="stack" onSubmit={(event) => void submit(event)}>
        <h2>{title}</h2>
        {children}
        <Failure error={error} />
        <div class="row end">
          <button type="button" onClick={cancel}>
            {action === undefined ? 'Close' : 'Cancel'}
          </button>
          {action !== undefined && (
            <button
              class={isDangerous ? 'danger' : 'primary'}
              disabled={running !== null || !isReady}
            >
              {running === null ? action : 'Working…'}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

/** A confirmation field. Its form cannot be submitted until the user has typed `name`. */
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

/** Returns the text of a form field, or an empty string if the form has no such field. */
export function field(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === 'string' ? value : '';
}
