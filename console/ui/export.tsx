import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { fileOf, type Format, type Part } from '../api/export.ts';
import { Dialog, field } from './dialog.tsx';
import { formatCount } from './format.ts';
import { save } from './save.ts';

/** The rows to export. */
export interface ExportProps {
  /** The name of the file, without an extension. */
  readonly name: string;
  /** Says which rows they are. */
  readonly about: string;
  readonly parts: (signal: AbortSignal) => AsyncIterable<Part> | Iterable<Part>;
}

/** A button that downloads or copies rows. */
export function Export({ name, about, parts }: ExportProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const [status, setStatus] = useState('');
  const submit = async (form: FormData, signal: AbortSignal): Promise<void> => {
    const format = field(form, 'format') as Format;
    const { blob, count } = await fileOf(parts(signal), format);
    const isCopy = field(form, 'target') === 'clipboard';
    if (isCopy) await navigator.clipboard.writeText(await blob.text());
    else save(blob, `${name}.${format.replace('exact-', '')}`);
    setStatus(`${isCopy ? 'Copied' : 'Exported'} ${formatCount(count, 'row')}`);
  };
  return (
    <>
      <button title={status} onClick={() => setOpen(true)}>
        Export
      </button>
      {status !== '' && (
        <span class="toast" role="status" onAnimationEnd={() => setStatus('')}>
          {status}
        </span>
      )}
      {isOpen && (
        <Dialog
          title={`Export ${name}`}
          action="Export"
          onSubmit={submit}
          onClose={() => setOpen(false)}
        >
          <p>{about}</p>
          <label>
            Format
            <select name="format">
              <option value="csv">CSV for spreadsheets: formulas become text</option>
              <option value="exact-csv">CSV for programs: exact values</option>
              <option value="json">JSON</option>
              <option value="jsonl">JSON Lines</option>
            </select>
          </label>
          <label>
            To
            <select name="target">
              <option value="file">A file</option>
              <option value="clipboard" disabled={!isSecureContext}>
                The clipboard
              </option>
            </select>
          </label>
        </Dialog>
      )}
    </>
  );
}
