import type { ReactNode } from 'react';

import { Failure } from './controls';
import type { Credentials } from './s3/signature';

interface SignInProps {
  readonly error: unknown;
  readonly onSubmit: (credentials: Credentials) => Promise<void>;
}

export function SignIn({ error, onSubmit }: SignInProps): ReactNode {
  return (
    <main>
      <form
        className="card login"
        onSubmit={(event) => {
          event.preventDefault();
          const form = new FormData(event.currentTarget);
          void onSubmit({ id: String(form.get('id')).trim(), secret: String(form.get('secret')).trim() });
        }}
      >
        <h2>Sign in</h2>
        <p className="muted">Enter an S3 access key. Its secret stays in this tab, and is never sent.</p>
        <Failure error={error} />
        <label>
          Access key ID
          <input name="id" autoComplete="username" autoCapitalize="none" spellCheck={false} required autoFocus />
        </label>
        <label>
          Secret key
          <input name="secret" type="password" autoComplete="current-password" required />
        </label>
        <button type="submit" className="primary busy">
          Sign in
        </button>
      </form>
    </main>
  );
}
