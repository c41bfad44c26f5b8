import { TopBar } from '@daos/console-app/web/top_bar';
import { useEffect, useState, type ReactNode } from 'react';

import { Buckets } from './buckets';
import { Directory } from './files/directory';
import { Uploads } from './files/uploads';
import { Keys } from './keys';
import { BUCKETS_HREF, KEYS_HREF, useRoute } from './route';
import { Client } from './s3/client';
import { accountOf } from './s3/keys';
import type { Credentials } from './s3/signature';
import { Uploader } from './s3/uploader';
import { SessionContext, type Session } from './session';
import { SignIn } from './sign_in';

/** In the storage of this tab, so that it survives a reload. */
const STORAGE_KEY = 'credentials';

export function App(): ReactNode {
  const [session, setSession] = useState<Session>();
  const [error, setError] = useState<unknown>();
  const [isResuming, setResuming] = useState(() => sessionStorage.getItem(STORAGE_KEY) !== null);
  const route = useRoute();
  const signOut = (reason?: unknown): void => {
    sessionStorage.removeItem(STORAGE_KEY);
    setSession(undefined);
    setError(reason);
  };
  const signIn = async (credentials: Credentials): Promise<void> => {
    try {
      const account = await accountOf(new Client(credentials));
      const client = new Client(credentials, signOut);
      sessionStorage.setItem(STORAGE_KEY, JSON.stringify(credentials));
      setSession({ client, account, uploader: new Uploader(client) });
    } catch (failure) {
      signOut(failure);
    }
    setResuming(false);
  };
  useEffect(() => {
    const stored = sessionStorage.getItem(STORAGE_KEY);
    if (stored !== null) void signIn(JSON.parse(stored) as Credentials);
  }, []);
  if (!session) {
    return (
      <>
        <TopBar subject="files">
          <span className="account" />
        </TopBar>
        {!isResuming && <SignIn error={error} onSubmit={signIn} />}
      </>
    );
  }
  return (
    <SessionContext value={session}>
      <TopBar subject="files">
        <nav aria-label="Sections">
          <a href={BUCKETS_HREF} aria-current={route !== 'keys'}>
            Buckets
          </a>
          <a href={KEYS_HREF} aria-current={route === 'keys'}>
            Access keys
          </a>
        </nav>
        <span className="account">
          <span className="muted">{session.account.user}</span>
          <button type="button" onClick={() => signOut()}>
            Sign out
          </button>
        </span>
      </TopBar>
      <main>
        {route === 'buckets' ? <Buckets /> : route === 'keys' ? <Keys /> : <Directory key={route.bucket} place={route} />}
        <Uploads />
      </main>
    </SessionContext>
  );
}
