import { once } from 'node:events';

import { WebConsole } from '@daos/console-app';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { unwrapSetup, withControl } from './session.js';

const LISTEN_DEFAULT = '127.0.0.1:9190';

/** `dmg console`. A signal is its normal end. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { options, signal } = context;
  if (context.json) throw new Error('the console has no JSON output: omit --json');
  const text = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);
  const tokenFile = text(options.tokenFile);
  await withControl(context, async (client) => {
    const webConsole = await WebConsole.start(client, {
      listen: text(options.listen) ?? LISTEN_DEFAULT,
      tlsCert: text(options.tlsCert),
      tlsKey: text(options.tlsKey),
      tokenFile,
      allowHosts: options.allowHost as readonly string[] | undefined,
    });
    // The output of a service goes to a log, where a lasting token does not belong.
    const address = tokenFile === undefined ? webConsole.loginUrl : `${webConsole.url} (the token is in ${tokenFile})`;
    context.io.print(`Web console: ${address}\n`);
    if (!signal.aborted) await once(signal, 'abort');
    await webConsole.close();
  }).catch(unwrapSetup);
  return undefined;
}
