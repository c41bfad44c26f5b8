import { createContext, useContext } from 'react';

import type { Client } from './s3/client';
import type { Account } from './s3/keys';
import type { Uploader } from './s3/uploader';

export interface Session {
  readonly client: Client;
  /** As of signing in. */
  readonly account: Account;
  readonly uploader: Uploader;
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error('nobody has signed in');
  return session;
}
