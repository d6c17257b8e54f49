import { type JSX, render } from 'preact';
import { useState } from 'preact/hooks';

import { ApiError } from './api/http.ts';
import { History } from './history.ts';
import { SignIn } from './pages/sign-in.tsx';
import { Shell } from './shell.tsx';
import { usePolledState } from './state.ts';
import { Await } from './ui/parts.tsx';
import './styles/index.css';

interface VisitProps {
  /** The signed-in user's name (empty if a token was used), or null if nobody has signed in. */
  readonly user: string | null;
  readonly onSignedIn: (user: string) => void;
}

function App(): JSX.Element {
  const [users, setUsers] = useState<readonly string[]>([]);
  // `key` changes with every sign-in. Preact then recreates the component, which discards the data
  // that was loaded for the previous user.
  return (
    <Visit
      key={users.length}
      user={users.at(-1) ?? null}
      onSignedIn={(user) => setUsers([...users, user])}
    />
  );
}

function Visit({ user, onSignedIn }: VisitProps): JSX.Element {
  const state = usePolledState();
  const [history] = useState(() => new History(user));
  const [wantsSignIn, setWantsSignIn] = useState(false);
  const { value, error, reload } = state;
  const isRefused = error instanceof ApiError && error.code === 'unauthorized';
  const seesNothing = value?.session.asksUsers && value.session.databases.length === 0;
  if (wantsSignIn || isRefused || (user === null && seesNothing))
    return <SignIn hasExpired={user !== null} onSignedIn={onSignedIn} />;
  if (value === null)
    return (
      <div class="center">
        <Await loaded={state}>{() => <div />}</Await>
      </div>
    );
  const signOut = (): void => {
    history.leave();
    location.reload();
  };
  const account =
    value.session.asksUsers &&
    (user === null ? (
      <button onClick={() => setWantsSignIn(true)}>Sign in</button>
    ) : (
      <button onClick={signOut}>Sign out {user}</button>
    ));
  return <Shell state={value} error={error} refresh={reload} account={account} history={history} />;
}

render(<App />, document.querySelector('#app') ?? document.body);
