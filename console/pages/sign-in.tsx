import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { fetchJson, setCredentials } from '../api/http.ts';
import logo from '../logo.svg';
import { field } from '../ui/dialog.tsx';
import { Failure } from '../ui/parts.tsx';

/** Asks for a password or a token, and checks it. */
export function SignIn({
  hasExpired,
  onSignedIn,
}: {
  readonly hasExpired: boolean;
  readonly onSignedIn: (user: string) => void;
}): JSX.Element {
  const [usesToken, setUsesToken] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<Error | null>(null);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    setCredentials(field(form, 'user'), field(form, 'secret'));
    setBusy(true);
    try {
      await fetchJson('/console/session', { query: { limit: '1' } });
      onSignedIn(field(form, 'user'));
    } catch (cause) {
      setCredentials('', '');
      setError(cause as Error);
      setBusy(false);
    }
  };
  return (
    <main class="center">
      <form class="card stack sign-in" onSubmit={(event) => void submit(event)}>
        <div class="brand">
          <img src={logo} alt="" />
          quorlite
        </div>
        <div>
          <h1>Sign in</h1>
          <p class="muted">
            {hasExpired ? 'Your credentials are no longer valid.' : location.host}
          </p>
        </div>
        {!usesToken && (
          <label>
            User
            <input name="user" required autofocus autocomplete="username" autocapitalize="off" />
          </label>
        )}
        <label>
          {usesToken ? 'Token' : 'Password'}
          <input name="secret" type="password" required autocomplete="current-password" />
        </label>
        {!isSecureContext && <p class="muted">This connection is not encrypted.</p>}
        <Failure error={error} />
        <button class="primary" disabled={isBusy}>
          Sign in
        </button>
        <button type="button" class="plain" onClick={() => setUsesToken(!usesToken)}>
          Use a {usesToken ? 'password' : 'token'} instead
        </button>
      </form>
    </main>
  );
}
