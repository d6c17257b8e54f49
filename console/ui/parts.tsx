import type { ComponentChildren, JSX } from 'preact';

import { ApiError } from '../api/http.ts';
import type { Loaded } from './use-load.ts';

interface Titled {
  readonly title: string;
  readonly children?: ComponentChildren;
}

const TITLES: Readonly<Record<string, string>> = {
  'unknown-outcome': 'Outcome unknown',
  unauthorized: 'Not allowed',
  unreachable: 'No connection',
  cancelled: 'Cancelled',
  'wrong-type': 'Not saved',
  conflict: 'Changed meanwhile',
  'already-done': 'The request ran, but its result was lost',
  'no-leader': 'The request did not run because there is no leader',
};

/** A section with a heading. */
export function Card({
  title,
  aside,
  children,
}: Titled & { readonly aside?: ComponentChildren }): JSX.Element {
  return (
    <section class="card">
      <header>
        <h2>{title}</h2>
        <div class="row muted">{aside}</div>
      </header>
      {children}
    </section>
  );
}

/** A card that shows one statistic, with a title above it and a caption below. */
export function Stat({ title, value, children }: Titled & { readonly value: string }): JSX.Element {
  return (
    <div class="card stat">
      <span>{title}</span>
      <strong class={value.length > 11 ? 'long' : undefined}>{value}</strong>
      <span>{children}</span>
    </div>
  );
}

/** A placeholder for an empty view. It explains why there is no content and what to do next. */
export function Empty({ title, children }: Titled): JSX.Element {
  return (
    <div class="empty">
      <strong>{title}</strong>
      <div>{children}</div>
    </div>
  );
}

/** A warning or error banner. Screen readers announce it when it appears. */
export function Notice({
  title,
  tone,
  children,
}: Titled & { readonly tone: 'warn' | 'bad' }): JSX.Element {
  return (
    <div class={`notice ${tone}`} role="alert">
      <strong>{title}</strong>
      <div>{children}</div>
    </div>
  );
}

/** Shows the error of a failed request. Renders nothing if `error` is null. */
export function Failure({ error }: { readonly error: Error | null }): JSX.Element | null {
  if (error === null) return null;
  const code = error instanceof ApiError ? error.code : '';
  const isUnknown = code === 'unknown-outcome';
  return (
    <Notice title={TITLES[code] ?? 'The request failed'} tone={isUnknown ? 'warn' : 'bad'}>
      <p class="sentence">{error.message}</p>
      {isUnknown && <p>The change may or may not have been applied. Check before you repeat it.</p>}
    </Notice>
  );
}

/**
 * Renders `children` once the data has loaded. Until then it shows a loading message, or the error
 * with a retry button.
 */
export function Await<T>({
  loaded,
  children,
}: {
  readonly loaded: Loaded<T>;
  readonly children: (value: T) => JSX.Element;
}): JSX.Element {
  const { value, error, reload } = loaded;
  if (error !== null)
    return (
      <div class="stack padded">
        <Failure error={error} />
        <div>
          <button onClick={reload}>Try again</button>
        </div>
      </div>
    );
  return value === null ? (
    <div class="empty" aria-busy="true">
      Loading…
    </div>
  ) : (
    children(value)
  );
}

/** A table whose rows become labelled blocks on a narrow screen. The first cell names the row. */
export function Table({
  head,
  rows,
  ids,
}: {
  readonly head: readonly string[];
  /** Identifies each row, so that a focused button stays with its row when the list changes. */
  readonly ids?: readonly (string | number)[];
  readonly rows: readonly (readonly ComponentChildren[])[];
}): JSX.Element {
  return (
    <div class="scroll">
      <table class="list">
        <thead>
          <tr>
            {head.map((name) => (
              <th>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, line) => (
            <tr key={ids?.[line] ?? line}>
              {row.map((cell, at) => (
                <td data-label={head[at]}>{cell}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
