import { createInterface } from 'node:readline/promises';

import type { VerbContext } from '@daos/control/cli';

/** Throws unless the user has given --force, or confirms at a terminal. */
export async function askConsent(context: VerbContext, consequence: string): Promise<void> {
  if (context.options['force'] === true) return;
  if (context.json || !process.stdin.isTTY) throw new Error(`${consequence} Use --force to proceed without confirmation.`);
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  try {
    const answer = await terminal.question(`${consequence}\nContinue? (yes/no): `, { signal: context.signal });
    if (!/^y(es)?$/i.test(answer.trim())) throw new Error('not confirmed, nothing was changed');
  } finally {
    terminal.close();
  }
}
