import { once } from 'node:events';
import { resolve } from 'node:path';

import { versionLine } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { Command } from 'commander';

import { SERVER_CONFIG_PATH } from '../config_options.js';
import { SYSTEM_PATH, userId } from '../host/run_tool.js';
import { isRoot } from './client.js';
import { startHelper } from './helper.js';
import { helperSocketPath } from './requests.js';

const NAME = 'daos_server_helper';

/** Runs `daos_server_helper` until SIGINT or SIGTERM; the result is its exit code. */
export async function main(words: readonly string[]): Promise<number> {
  const { config, user } = new Command(NAME)
    .description(
      'Formats, mounts and hands over the devices that daos_server.yml lists, for a daos_server without privileges. Runs as root.',
    )
    .version(versionLine(NAME), '--version', 'show the version')
    .option('-o, --config <path>', "daos_server's configuration file, which only root may be able to change", SERVER_CONFIG_PATH)
    .option('-u, --user <name>', 'the user of daos_server', 'daos_server')
    .parse(words, { from: 'user' })
    .opts<{ config: string; user: string }>();
  try {
    if (!isRoot()) throw new Error('it needs root: start it with "systemctl start daos_server_helper", or with sudo');
    process.env['PATH'] = SYSTEM_PATH;
    process.umask(0o022);
    const print = (line: string): void => void process.stderr.write(line);
    const server = startHelper({ configPath: resolve(config), socketPath: resolve(helperSocketPath()), uid: await userId(user), print });
    await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
    await server.close();
    return 0;
  } catch (error) {
    process.stderr.write(`${NAME}: ${errorMessage(error)}\n`);
    return 1;
  }
}
