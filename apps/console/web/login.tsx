import { useCallback, useEffect, useState, type ReactNode } from 'react';

const STORAGE_KEY = 'token';

interface TokenState {
  readonly token: string | undefined;
  readonly isRefused: boolean;
}

/** The token of this tab. It survives a reload, and leaves the address bar at once. */
export function useToken(): TokenState & { readonly enter: (token: string) => void; readonly refuse: () => void } {
  const [state, setState] = useState<TokenState>(() => ({ token: sessionStorage.getItem(STORAGE_KEY) ?? undefined, isRefused: false }));
  const enter = useCallback((token: string) => {
    sessionStorage.setItem(STORAGE_KEY, token);
    setState({ token, isRefused: false });
  }, []);
  const refuse = useCallback(() => {
    sessionStorage.removeItem(STORAGE_KEY);
    setState({ token: undefined, isRefused: true });
  }, []);
  useEffect(() => {
    const takeFromUrl = (): void => {
      const token = new URLSearchParams(location.hash.slice(1)).get('token');
      if (token === null) return;
      history.replaceState(null, '', location.pathname);
      enter(token);
    };
    takeFromUrl();
    addEventListener('hashchange', takeFromUrl);
    return () => removeEventListener('hashchange', takeFromUrl);
  }, [enter]);
  return { ...state, enter, refuse };
}

export function Login({ isRefused, onToken }: { readonly isRefused: boolean; readonly onToken: (token: string) => void }): ReactNode {
  return (
    <main>
      <form className="card login" action={(form) => onToken(String(form.get('token')).trim())}>
        <h2>Sign in</h2>
        <p className="muted">
          Open the address that <code>dmg console</code> or <code>npm start</code> printed, or enter the token.
        </p>
        {isRefused && (
          <p role="alert" className="bad toned">
            The token was refused. A random token changes at every start.
          </p>
        )}
        <label>
          Token
          <input name="token" type="password" autoComplete="current-password" required autoFocus />
        </label>
        <button type="submit">Open console</button>
      </form>
    </main>
  );
}
