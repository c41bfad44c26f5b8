import { SYSTEM_NAME_RULE, isSystemName } from '@daos/control';
import { parseUnsigned } from '@daos/gurt';
import * as z from 'zod';

import type { AgentConfig } from './config.js';
import { durationMs } from './duration.js';

const PORT_MAX = 65_535;
/** User ids that mean "nobody in particular" to the kernel. */
const UID_NONE = 4_294_967_295;
const ENABLED = 'needs telemetry_enabled: true';
const LOG_MASKS = ['DISABLED', 'ERROR', 'NOTICE', 'INFO', 'DEBUG', 'TRACE'] as const;

/** What one key demands of others. */
const DEMANDS: readonly { key: keyof AgentConfig; message: string; isMet: (config: AgentConfig) => boolean }[] = [
  {
    key: 'exclude_fabric_ifaces',
    message: 'cannot be used together with include_fabric_ifaces',
    isMet: (config) => config.include_fabric_ifaces.length === 0 || config.exclude_fabric_ifaces.length === 0,
  },
  {
    key: 'telemetry_enabled',
    message: 'needs a telemetry_port',
    isMet: (config) => !config.telemetry_enabled || config.telemetry_port > 0,
  },
  { key: 'telemetry_retain', message: ENABLED, isMet: (config) => config.telemetry_retain === 0 || config.telemetry_enabled },
  {
    key: 'telemetry_enabled_procs',
    message: ENABLED,
    isMet: (config) => config.telemetry_enabled_procs === '' || config.telemetry_enabled,
  },
  {
    key: 'telemetry_disabled_procs',
    message: ENABLED,
    isMet: (config) => config.telemetry_disabled_procs === '' || config.telemetry_enabled,
  },
  {
    key: 'telemetry_disabled_procs',
    message: 'cannot be used together with telemetry_enabled_procs',
    isMet: (config) => config.telemetry_disabled_procs === '' || config.telemetry_enabled_procs === '',
  },
];

/** Schema of `daos_agent.yml`; what is absent comes from `defaults`. */
export function agentConfigSchema(defaults: AgentConfig): z.ZodType<AgentConfig> {
  const { credential_config: credential } = defaults;
  const names = z.array(z.string());
  return z
    .strictObject({
      name: z.string().refine(isSystemName, SYSTEM_NAME_RULE).default(defaults.name),
      access_points: names.min(1).default([...defaults.access_points]),
      port: z.int().min(1).max(PORT_MAX).default(defaults.port),
      runtime_dir: z.string().min(1).default(defaults.runtime_dir),
      log_file: z.string().default(defaults.log_file),
      control_log_mask: z
        .string()
        .transform((text) => text.toUpperCase())
        .pipe(z.enum(LOG_MASKS))
        .default(defaults.control_log_mask),
      transport_config: transportSchema(defaults.transport_config).prefault({}),
      credential_config: z
        .strictObject({
          cache_expiration: durationSchema().default(credential.cache_expiration),
          client_user_map: z.record(userKeySchema(), mappedUserSchema()).default({}),
        })
        .prefault({}),
      disable_caching: z.boolean().default(defaults.disable_caching),
      cache_expiration: z.int().min(0).default(defaults.cache_expiration),
      disable_auto_evict: z.boolean().default(defaults.disable_auto_evict),
      enable_evict_on_start: z.boolean().default(defaults.enable_evict_on_start),
      telemetry_port: z.int().min(0).max(PORT_MAX).default(defaults.telemetry_port),
      telemetry_enabled: z.boolean().default(defaults.telemetry_enabled),
      telemetry_retain: durationSchema().default(defaults.telemetry_retain),
      telemetry_enabled_procs: patternSchema().default(defaults.telemetry_enabled_procs),
      telemetry_disabled_procs: patternSchema().default(defaults.telemetry_disabled_procs),
      include_fabric_ifaces: names.default([...defaults.include_fabric_ifaces]),
      exclude_fabric_ifaces: names.default([...defaults.exclude_fabric_ifaces]),
      fabric_ifaces: z.array(fabricSchema()).default([]),
    })
    .check(...DEMANDS.map(({ key, message, isMet }) => z.refine<AgentConfig>(isMet, { path: [key], message })));
}

function transportSchema(defaults: AgentConfig['transport_config']) {
  return z.strictObject({
    allow_insecure: z.boolean().default(defaults.allow_insecure),
    /** For servers: others may have it, as DAOS's programs share one section, and do nothing with it. */
    client_cert_dir: z.string().optional(),
    ca_cert: z.string().default(defaults.ca_cert),
    cert: z.string().default(defaults.cert),
    key: z.string().default(defaults.key),
  });
}

/** `90s`, `5m`, `1h30m`; a bare number counts seconds. */
function durationSchema() {
  return z.union([z.string(), z.number()]).transform((value, context) => {
    const ms = durationMs(String(value));
    if (ms !== undefined) return ms;
    context.addIssue({ code: 'custom', message: 'is not a duration such as 90s, 5m or 1h30m' });
    return z.NEVER;
  });
}

function patternSchema() {
  return z.string().refine(isPattern, { message: 'is not a valid regular expression' });
}

function isPattern(text: string): boolean {
  try {
    return new RegExp(text) instanceof RegExp;
  } catch {
    return false;
  }
}

function userKeySchema() {
  return z.string().refine((key) => key === 'default' || parseUnsigned(key, 0, UID_NONE - 1) !== undefined, {
    message: 'is neither a user id nor "default"',
  });
}

function mappedUserSchema() {
  return z.strictObject({ user: z.string().min(1), group: z.string().min(1), groups: z.array(z.string()).default([]) });
}

function fabricSchema() {
  const device = z.strictObject({ iface: z.string().min(1), domain: z.string().default('') });
  return z.strictObject({ numa_node: z.int().min(0), devices: z.array(device).min(1) });
}
