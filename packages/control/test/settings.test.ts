import { auditSettings, schemaKeys, type SettingsAudit } from '@daos/gurt/testing';
import * as z from 'zod';

import { defaultControlConfig } from '../src/config/control_config.js';
import { controlConfigSchema } from '../src/config/control_schema.js';
import { CLIENT_TRANSPORT_NO_EFFECT, SYSTEM_PROPERTIES, checkSystemProperty, configNotices } from '../src/index.js';

describe('system properties', () => {
  it('all have a test of their effect', () => {
    const tests: SettingsAudit['tests'] = {
      daos_system: 'packages/control: that the servers compute cannot be set',
      daos_version: 'packages/control: that the servers compute cannot be set',
      pool_scrub_mode: ['apps/server: of scrubbing reach pools that exist', 'apps/server: scrubbing properties of the system'],
      pool_scrub_thresh: ['apps/server: of scrubbing reach pools that exist', 'apps/server: scrubbing properties of the system'],
      self_heal: ['apps/server: excluded when self-healing is evaluated', 'packages/pool: does not want exclusions'],
    };
    expect(auditSettings({ settings: Object.keys(SYSTEM_PROPERTIES), noEffect: {}, tests })).toEqual([]);
  });

  it.each(['daos_system', 'daos_version'])('that the servers compute cannot be set: %s', (key) => {
    expect(() => checkSystemProperty(key, 'x')).toThrow('may not be set');
  });
});

describe('keys of configuration files', () => {
  it('of daos_control.yml all have a test of their effect, or are declared to have none', () => {
    const ADDRESSING = 'apps/dmg: the name, hostlist and port';
    const CERTIFICATES = 'apps/server: decide who may call what';
    const tests: SettingsAudit['tests'] = {
      name: ADDRESSING,
      port: ADDRESSING,
      hostlist: ADDRESSING,
      'transport_config.allow_insecure': CERTIFICATES,
      'transport_config.ca_cert': CERTIFICATES,
      'transport_config.cert': CERTIFICATES,
      'transport_config.key': CERTIFICATES,
    };
    const settings = schemaKeys(z.toJSONSchema(controlConfigSchema(defaultControlConfig()), { io: 'input' }));
    expect(auditSettings({ settings, noEffect: CLIENT_TRANSPORT_NO_EFFECT, tests })).toEqual([]);
  });

  it('get a notice with their full path when they are given and have no effect', () => {
    const none = { reason: 'why' };
    const declared = { absent: none, empty: none, off: none, 'list[].key': { ...none, when: (value: unknown) => value !== 1 } };
    const config = { absent: undefined, empty: [], off: false, other: 1, list: [{ key: 1 }, { key: 2 }] };
    expect(configNotices('a.yml', config, declared)).toEqual(['a.yml: off has no effect: why', 'a.yml: list[1].key has no effect: why']);
  });
});
