import { auditSettings, type SettingsAudit } from '@daos/gurt/testing';

import { CONTAINER_PROPERTIES, POOL_PROPERTIES, type PropertyTable } from '../src/index.js';

const REACHES_TARGETS = 'packages/pool: gives targets the scrubbing and checkpoint properties';
const POOL_ACCESS = 'packages/pool: connects by ACL';

const POOL_TESTS: SettingsAudit['tests'] = {
  label: 'apps/server: change their label once',
  acl: POOL_ACCESS,
  owner: POOL_ACCESS,
  group: POOL_ACCESS,
  space_rb: 'packages/container: out of space_rb',
  data_thresh: 'packages/container: below data_thresh',
  self_heal: ['packages/pool: does not want exclusions', 'packages/pool: delay_rebuild holds back exclusions'],
  reclaim: ['packages/container: pool properties that were set last', 'packages/container: when reclaim is disabled'],
  svc_list: 'packages/pool: reports the ranks of its replicas as svc_list',
  ec_cell_sz: [
    'packages/container: takes its cell size and redundancy factor from the pool',
    'packages/object: after a write of a whole stripe',
  ],
  rd_fac: 'packages/container: takes its cell size and redundancy factor from the pool',
  scrub: [
    REACHES_TARGETS,
    'tests: repairs unasked on its schedule',
    'packages/rebuild: neither starts nor continues a pass beside clients',
  ],
  scrub_freq: [REACHES_TARGETS, 'packages/rebuild: when scrub_freq has passed'],
  scrub_thresh: [REACHES_TARGETS, 'tests: drains a target at scrub_thresh'],
  svc_rf: 'packages/pool: as svc_rf says',
  checkpoint: [REACHES_TARGETS, 'packages/vos: that are disabled are made only when the log is full'],
  checkpoint_freq: [REACHES_TARGETS, 'packages/vos: that are timed follow a modification'],
  checkpoint_thresh: [REACHES_TARGETS, 'packages/vos: when the log passes its threshold'],
  reintegration: ['packages/pool: (reintegration:no_data_sync)', 'packages/pool: only with reintegration:data_sync'],
  auto_reintegrate: 'packages/pool: with auto_reintegrate:off',
  tier_split: ['packages/vos: small values fill the whole shard', 'tests: with tier_split:shared'],
  svc_ops_enabled: 'packages/pool: executes a resent operation again',
  svc_ops_entry_age: 'packages/pool: older than their age',
};

const CHECKSUMS = [
  'packages/container: the checksum properties that it was created with',
  'packages/object: checksums verified at both ends',
] as const;
const REFUSED = 'packages/container: refuses deduplication, compression and encryption';
const OWNERSHIP = 'packages/container: grants the entries OWNER@ and GROUP@';

const CONTAINER_TESTS: SettingsAudit['tests'] = {
  label: 'packages/container: moves a label',
  layout_type: 'tests: without POSIX layout is EINVAL',
  cksum: CHECKSUMS,
  cksum_size: CHECKSUMS,
  srv_cksum: [...CHECKSUMS, 'packages/object: changed on its way when the server verifies'],
  rd_fac: ['packages/container: as the redundancy factor allows', 'packages/client: survives fewer failures than the container demands'],
  rd_lvl: 'packages/container: as rd_lvl says',
  acl: 'packages/container: opens by ACL',
  owner: OWNERSHIP,
  group: OWNERSHIP,
  compression: REFUSED,
  encryption: REFUSED,
  dedup: REFUSED,
  root_oids: ['packages/container: returns given properties', 'tests: finds /, '],
  status: 'packages/container: until its owner states it healthy',
  quota: 'tests: then only reads, overwrites and deletions',
  total_quota: 'tests: limits snapshots and old versions',
  snap_schedule: 'packages/container: keeps the counts, and the snapshots of users',
  alloc_oid: 'packages/container: ALLOCED_OID starts the range',
  ec_cell_sz: [
    'packages/container: takes its cell size and redundancy factor from the pool',
    'packages/object: after a write of a whole stripe',
  ],
  global_version: 'packages/container: a global version and a foreign owner',
  scrub_disabled: 'packages/container: is not scrubbed with scrub_disabled',
  obj_version: ['packages/container: do not know the layout of its objects', 'packages/client: that an older layout placed'],
};

function notices(table: PropertyTable, props: Record<string, string>): string[] {
  return table.notices(
    Object.entries(props).map(([name, text]) => {
      const property = table.find(name)!;
      return { number: property.number, value: property.parse(text) };
    }),
  );
}

describe('effects of properties', () => {
  it.each([
    ['pool', POOL_PROPERTIES, POOL_TESTS],
    ['container', CONTAINER_PROPERTIES, CONTAINER_TESTS],
  ])('every %s property has a test of its effect, or is declared to have none', (_, { properties }, tests) => {
    const noEffect = Object.fromEntries(properties.map((property) => [property.name, property.noEffect]));
    expect(auditSettings({ settings: Object.keys(noEffect), noEffect, tests })).toEqual([]);
  });

  it('gives a notice for each property without an effect, and none for the others', () => {
    expect(notices(POOL_PROPERTIES, { scrub: 'lazy', ec_pda: '2', perf_domain: 'group' })).toEqual([
      expect.stringMatching(/^property ec_pda:2 has no effect: .*performance domains/),
      expect.stringMatching(/^property perf_domain:group has no effect: /),
    ]);
  });

  it.each([
    [POOL_PROPERTIES, { reclaim: 'time' }, { reclaim: 'batch' }],
    [CONTAINER_PROPERTIES, { rd_lvl: 'node' }, { rd_lvl: 'fault' }],
    [CONTAINER_PROPERTIES, { cksum: 'crc64', cksum_size: '4096' }, { cksum: 'off', cksum_size: '4096' }],
    [CONTAINER_PROPERTIES, { cksum: 'off', srv_cksum: 'off' }, { cksum: 'off', srv_cksum: 'on' }],
  ])('gives a notice only for the values that have no effect (%#)', (table, effective, ineffective) => {
    expect(notices(table, effective)).toEqual([]);
    expect(notices(table, ineffective)).toHaveLength(1);
  });
});
