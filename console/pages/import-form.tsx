import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import { foldName } from '../../src/base/pure/text.ts';
import { DETECT, type ImportOptions } from '../../src/programs/import/terms.ts';
import type { Check, Checked } from '../api/import.ts';
import { Dialog } from '../ui/dialog.tsx';
import { formatCount } from '../ui/format.ts';
import { Notice } from '../ui/parts.tsx';
import { useSettled } from '../ui/use-load.ts';

/** The properties of the import dialog. */
export interface ImportFormProps {
  readonly db: string;
  readonly tables: readonly string[];
  /** The name of the table at first. If it is empty, the file gives the name. */
  readonly suggested: string;
  readonly onDone: (table: string, message: string) => void;
  readonly onClose: () => void;
}

type Choices = readonly (readonly [label: string, value: unknown])[];

const ENCODINGS =
  'utf-8 windows-1252 windows-1250 windows-1251 macintosh shift_jis gbk big5 euc-kr';
const DETECTED: Choices = [['Detect', null]];
const NO_OR_YES: Choices = [
  ['No', false],
  ['Yes', true],
];

/** The label of each option, the flag by which messages call it, and its values. */
const OPTIONS: readonly (readonly [keyof ImportOptions, string, string, Choices | null])[] = [
  ['format', 'Format', 'format', [...DETECTED, ['CSV', 'csv'], ['JSON', 'json']]],
  [
    'separator',
    'Separator',
    'separator',
    [...DETECTED, ['Comma', ','], ['Semicolon', ';'], ['Tab', '\t'], ['Bar', '|']],
  ],
  [
    'encoding',
    'Encoding',
    'encoding',
    [...DETECTED, ...ENCODINGS.split(' ').map((name) => [name, name] as const)],
  ],
  ['header', 'Header', 'header', [...DETECTED, ['Yes', true], ['No', false]]],
  ['decimal', 'Decimal mark', 'decimal', [...DETECTED, ['Point', '.'], ['Comma', ',']]],
  ['isText', 'Keep as text', 'text', NO_OR_YES],
  ['isExact', 'Exact export', 'exact', NO_OR_YES],
  ['fill', 'Fill short rows', 'fill', NO_OR_YES],
  ['skip', 'Skip lines', 'skip', null],
  ['fromRow', 'From row', 'from-row', null],
];

/** Checks a CSV or JSON file, shows how it is read, and imports it. */
export function ImportForm({
  db,
  tables,
  suggested,
  onDone,
  onClose,
}: ImportFormProps): JSX.Element {
  const [file, setFile] = useState<File | null>(null);
  const [typed, setTyped] = useState(suggested || null);
  const [options, setOptions] = useState(DETECT);
  const [share, setShare] = useState(0);
  const [isWriting, setWriting] = useState(false);
  const name = typed ?? file?.name.replace(/(?:\.\w+)?(?:\.gz)?$/i, '') ?? '';
  const table = tables.find((one) => foldName(one) === foldName(name)) ?? '';
  const checked = useCheck(file, { db, table, options, onShare: setShare });
  const submit = async (_form: FormData, signal: AbortSignal): Promise<void> => {
    if (checked === null || checked instanceof Error) return;
    const warn = (event: Event): void => event.preventDefault();
    addEventListener('beforeunload', warn);
    setWriting(true);
    try {
      const count = await checked.insert(table || name, signal);
      onDone(table || name, `Imported ${formatCount(count, 'row')}`);
    } catch (error) {
      const text = labelled((error as Error).message);
      throw new Error(text.replace(/^signal is aborted[^.]*/, 'You cancelled the import'), {
        cause: error,
      });
    } finally {
      removeEventListener('beforeunload', warn);
      setWriting(false);
    }
  };
  const isChecked = checked !== null && !(checked instanceof Error);
  return (
    <Dialog
      title="Import CSV or JSON"
      action="Import"
      isWide
      isReady={isChecked}
      onSubmit={submit}
      onClose={onClose}
    >
      <fieldset class="bare" disabled={isWriting}>
        <label class="double">
          File
          <input
            type="file"
            required
            onChange={(event) => setFile(event.currentTarget.files?.[0] ?? null)}
          />
        </label>
        <label class="double">
          {table === '' ? 'New table' : 'Existing table'}
          <input
            required
            list="tables"
            autocapitalize="off"
            value={name}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </label>
        <datalist id="tables">
          {tables.map((one) => (
            <option value={one} />
          ))}
        </datalist>
        {file !== null && <Options options={options} onChange={setOptions} />}
      </fieldset>
      {checked instanceof Error && (
        <Notice tone="bad" title="This file cannot be imported as it is">
          <p class="sentence">{labelled(checked.message)}</p>
        </Notice>
      )}
      {isChecked && <Preview {...checked} />}
      {file !== null && (checked === null || isWriting) && (
        <label>
          {isWriting ? 'Importing…' : 'Checking the file…'}
          <progress value={share} />
        </label>
      )}
    </Dialog>
  );
}

/** Returns null until the file has been read with exactly these settings. */
function useCheck(file: File | null, settings: Omit<Check, 'signal'>): Checked | Error | null {
  const key = JSON.stringify([settings.table, settings.options]);
  const settledKey = useSettled(key);
  const [last, setLast] = useState<{ file: File; key: string; result: Checked | Error } | null>(
    null,
  );
  useEffect(() => {
    if (file === null || key !== settledKey) return undefined;
    const stop = new AbortController();
    setLast(null);
    void import('../api/import.ts')
      .then(({ check }) => check(file, { ...settings, signal: stop.signal }))
      .catch((error: unknown) => error as Error)
      .then((result) => stop.signal.aborted || setLast({ file, key, result }));
    return () => stop.abort();
  }, [file, key, settledKey]);
  return last?.file === file && last.key === key && key === settledKey ? last.result : null;
}

function Options({
  options,
  onChange,
}: {
  readonly options: ImportOptions;
  readonly onChange: (options: ImportOptions) => void;
}): JSX.Element {
  return (
    <>
      {OPTIONS.map(([name, label, , choices]) => (
        <label>
          {label}
          {choices === null ? (
            <input
              type="number"
              min={name === 'skip' ? 0 : 1}
              placeholder={name === 'skip' ? 'Detect' : '1'}
              onInput={({ currentTarget: { value, validity } }) =>
                onChange({
                  ...options,
                  [name]: value !== '' && validity.valid ? Number(value) : DETECT[name],
                })
              }
            />
          ) : (
            <select
              onChange={(event) =>
                onChange({ ...options, [name]: choices[event.currentTarget.selectedIndex]?.[1] })
              }
            >
              {choices.map(([text]) => (
                <option>{text}</option>
              ))}
            </select>
          )}
        </label>
      ))}
    </>
  );
}

function Preview({ plan: { kind, rowCount, fields, notes }, preview }: Checked): JSX.Element {
  const cell = (literal: string): JSX.Element => {
    const text = /^'.*'$/s.test(literal) ? literal.slice(1, -1).replaceAll("''", "'") : null;
    const type = /^(?:NULL|DEFAULT)$/.test(literal)
      ? 'null'
      : /^[-+.\d]/.test(literal)
        ? 'float'
        : '';
    return <td class={type}>{(text ?? literal).replace(/(?<=^.{40}).+|\r?\n.*/s, '…')}</td>;
  };
  return (
    <>
      {notes.length > 0 && (
        <Notice tone="warn" title="Check this before you import">
          {notes.map((note) => (
            <p>{labelled(note)}</p>
          ))}
        </Notice>
      )}
      <div class="card">
        <header>
          <h2>{formatCount(rowCount, 'row')}</h2>
          <span class="muted">{kind}</span>
        </header>
        <div class="scroll grid" tabIndex={0}>
          <table>
            <tr>
              {fields.map(({ name, type }) => (
                <th class={/INT|REAL/.test(type) ? 'float' : ''}>
                  {name} <small>{type.toLowerCase()}</small>
                </th>
              ))}
              <th />
            </tr>
            {preview.map((row) => (
              <tr>
                {row.map(cell)}
                <td />
              </tr>
            ))}
          </table>
        </div>
      </div>
    </>
  );
}

/** Replaces the flags of the command line by the labels of this form. */
function labelled(message: string): string {
  return message.replaceAll(/ --([a-z-]+)/g, (flag, name: string) => {
    const [, label] = OPTIONS.find((option) => option[2] === name) ?? [];
    return label === undefined ? flag : ` “${label}”`;
  });
}
