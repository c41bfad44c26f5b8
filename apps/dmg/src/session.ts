import { existsSync } from 'node:fs';

import {
  CLIENT_TRANSPORT_NO_EFFECT,
  ContextError,
  ControlClient,
  Fault,
  GrpcTransport,
  clientFaults,
  configNotices,
  controlConfigFailure,
  isLabelOrUuid,
  loadControlConfig,
  type RpcTransport,
  type TransportConfig,
} from '@daos/control';
import type { VerbContext } from '@daos/control/cli';

/** Makes the transport of a session; tests put a fake here. */
export type TransportFactory = (config: TransportConfig) => RpcTransport | undefined;

let transportFactory: TransportFactory = () => undefined;

/** Replaces gRPC for sessions opened from now on. */
export function useTransport(factory: TransportFactory): void {
  transportFactory = factory;
}

/** A failure before any server was asked: what was being done plays no part in it. */
export class SetupFailure extends Error {
  override readonly name = 'SetupFailure';
  constructor(readonly failure: Error) {
    super(failure.message, { cause: failure });
  }
}

/** Makes a rejection handler that says what failed, unless it failed before it began. */
export function failAs(context: string): (error: unknown) => never {
  return (error) => {
    if (error instanceof SetupFailure) throw error.failure;
    throw new ContextError(context, error);
  };
}

/** A rejection handler that adds nothing. */
export function unwrapSetup(error: unknown): never {
  throw error instanceof SetupFailure ? error.failure : error;
}

/** Reads the configuration, opens a way to the servers, runs `work`, closes it. */
export async function withControl<T>(context: VerbContext, work: (client: ControlClient) => Promise<T>): Promise<T> {
  const { configPath, insecure } = context.options;
  const loaded = await loadControlConfig(typeof configPath === 'string' ? configPath : undefined).catch((error: unknown) => {
    throw new SetupFailure(error instanceof Error && error.name === 'Fault' ? error : new Error(controlConfigFailure(error)));
  });
  for (const notice of configNotices(loaded.path ?? '', loaded, CLIENT_TRANSPORT_NO_EFFECT)) context.io.notice(notice);
  const transportConfig = { ...loaded.transport_config, ...(insecure === true ? { allow_insecure: true } : {}) };
  if (loaded.path === undefined) requireCertificates(transportConfig);
  const config = { ...loaded, transport_config: transportConfig };
  let transport = transportFactory(transportConfig) ?? new GrpcTransport(transportConfig, 'admin');
  if (context.options.debug === true || context.options.logFile !== undefined) {
    const { LoggingTransport } = await import('./request_log.js');
    const { logFile, jsonLogging } = context.options;
    transport = new LoggingTransport(transport, typeof logFile === 'string' ? logFile : undefined, jsonLogging === true);
  }
  using client = new ControlClient(config, { transport, signal: context.signal });
  return await work(client);
}

/** Without a configuration file the installed certificates are meant. Where there are none, the user is probably in the wrong folder. */
function requireCertificates({ allow_insecure: insecure, ca_cert: path }: TransportConfig): void {
  if (insecure || existsSync(path)) return;
  const fault = clientFaults.faultMissingCertificate(path);
  const resolution =
    'no configuration was found (~/.daos_control.yml, .daos/daos_control.yml in the current directory, /etc/daos/daos_control.yml): ' +
    'specify the configuration file with -o FILE, or set DAOS_AGENT_DRPC_DIR to DIR/run for a system that "npm start" runs in DIR';
  throw new SetupFailure(new Fault({ domain: fault.domain, code: fault.code, description: fault.description, resolution }));
}

/** `--host-list` of a verb that goes to hosts, as given. */
export function hostsOption(context: VerbContext): readonly string[] | undefined {
  const { hostList } = context.options;
  return typeof hostList === 'string' ? [hostList] : undefined;
}

/** The label or UUID of a pool in the first argument. Throws when it can be neither. */
export function poolArgument(context: VerbContext): string {
  const id = context.args[0] ?? '';
  if (!isLabelOrUuid(id)) throw new Error(`invalid label ${JSON.stringify(id)}`);
  return id;
}

/** Labels or UUIDs of any number of pools. Throws when one can be neither. */
export function poolIds({ args }: VerbContext): string[] {
  return args.map((id = '') => {
    if (!isLabelOrUuid(id)) throw new Error(`invalid label ${JSON.stringify(id)}`);
    return id;
  });
}
