import { existsSync } from 'node:fs';
import { resolve as absolutePath } from 'node:path';

import { ControlLog } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { errorMessage, steadyOutput } from '@daos/gurt';

import { loadServerConfig, type ConfigOverrides, type ServerConfig } from './config/server_config.js';
import { SERVER_CONFIG_PATH } from './config_options.js';
import { serve } from './serve.js';

const CONFIG_PATHS = [SERVER_CONFIG_PATH];

/** `daos_server start`: runs until SIGINT or SIGTERM, then stops everything in order. */
export async function runStart(context: VerbContext): Promise<VerbResult> {
  steadyOutput();
  if (context.json) throw new Error('this subcommand does not support JSON output');
  // Other tools of this host may read TLS options too; DAOS's own tools offer this one suite only.
  process.env['GRPC_SSL_CIPHER_SUITES'] ??= 'TLS_AES_256_GCM_SHA384:ECDHE-RSA-AES256-GCM-SHA384:AES256-GCM-SHA384';
  const { options } = context;
  const config = loadServerConfig(findConfig(text(options['config'])), overrides(options));
  context.io.print(`DAOS Server config loaded from ${config.path}\n`);
  const log = await openLog(config, options, context);
  for (const notice of config.noEffectNotices) log.announce(notice, (text) => context.io.notice(text));
  try {
    await serve(config, log, {
      autoFormat: options['autoFormat'] === true,
      hostName: text(options['hostName']),
      signal: context.signal,
    });
  } catch (error) {
    // Stopped before it had started.
    if (error === context.signal.reason) return undefined;
    // On the console the command line prints it.
    if (config.logFile !== '') log.error(errorMessage(error));
    throw error;
  } finally {
    await log.close();
  }
  return undefined;
}

/** The configuration file to use; an error when none is named and none is where it is looked for. */
export function findConfig(given: string | undefined): string {
  if (given !== undefined) return given;
  const found = CONFIG_PATHS.find((path) => existsSync(path));
  if (found === undefined) {
    throw new Error(`no configuration file: specify one with -o, or create ${CONFIG_PATHS.join(' or ')}`);
  }
  return found;
}

function overrides(options: VerbContext['options']): ConfigOverrides {
  return {
    ...(typeof options['port'] === 'number' && { port: options['port'] }),
    ...(typeof options['targets'] === 'number' && { targets: options['targets'] }),
    ...(typeof options['xshelpernr'] === 'number' && { helpers: options['xshelpernr'] }),
    ...(typeof options['firstcore'] === 'number' && { firstCore: options['firstcore'] }),
    ...(typeof options['storage'] === 'string' && { scmMount: absolutePath(options['storage']) }),
    ...(typeof options['modules'] === 'string' && { modules: options['modules'] }),
    ...(typeof options['group'] === 'string' && { group: options['group'] }),
    ...(typeof options['socket_dir'] === 'string' && { socketDir: options['socket_dir'] }),
    ...(typeof options['faultPath'] === 'string' && { faultPath: options['faultPath'] }),
    ...(options['insecure'] === true && { insecure: true }),
  };
}

async function openLog(config: ServerConfig, options: VerbContext['options'], context: VerbContext): Promise<ControlLog> {
  const mask = options['debug'] === true ? 'DEBUG' : config.logMask;
  if (config.logFile === '') context.io.print('no control log file specified; logging to stdout\n');
  else context.io.print(`daos_server logging to file ${config.logFile}\n`);
  return ControlLog.open({
    mask,
    file: config.logFile,
    json: config.logJson || options['jsonLogging'] === true,
    ...(options['syslog'] === true && { syslogTag: 'daos_server' }),
  });
}

function text(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
