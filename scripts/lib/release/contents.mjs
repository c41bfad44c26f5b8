// What a release holds: the programs of each package, and what else they need.
import { join } from 'node:path';

import { entryPointsOf } from '../bundle.mjs';
import { ROOT, rootManifest } from '../workspace.mjs';

/** `app`: directory below `apps`. `section`: of the manual. */
const program = (name, app, section) => ({ name, app, section, entryPoints: entryPointsOf(app) });
const tool = (name, app, section) => ({ name, app, section, entryPoints: { index: join(ROOT, 'apps', app, 'bin', `${name}.mjs`) } });

export const PACKAGES = [
  {
    name: 'daos-server',
    summary: 'servers of a DAOS system',
    unit: 'daos_server',
    user: 'daos_server',
    needsLmdb: true,
    recommends: ['e2fsprogs'],
    // A host without a mirror could not install the package if these were recommended.
    suggests: ['ndctl', 'nvme-cli'],
    programs: [
      program('daos_server', 'server', 8),
      tool('daos_server_helper', 'server', 8),
      program('daos_engine', 'engine', 8),
      tool('daos_metrics', 'metrics', 8),
      tool('ddb', 'ddb', 8),
    ],
  },
  {
    name: 'daos-client',
    summary: 'agent and commands for users of a DAOS system',
    unit: 'daos_agent',
    user: 'daos_agent',
    recommends: ['fuse3'],
    programs: [
      program('daos', 'daos', 1),
      program('daos_agent', 'agent', 8),
      program('dfuse', 'dfuse', 1),
      program('daos_csi', 'csi', 8),
      tool('mount.daos', 'dfuse', 8),
      tool('self_test', 'cart', 1),
      tool('cart_ctl', 'cart', 1),
    ],
  },
  {
    name: 'daos-s3',
    summary: 'S3 gateway of a DAOS system',
    unit: 'daos_s3',
    user: 'daos_s3',
    recommends: ['daos-client'],
    programs: [program('daos_s3', 's3', 8)],
  },
  { name: 'daos-admin', summary: 'command for administrators of a DAOS system', programs: [program('dmg', 'dmg', 8)] },
  {
    name: 'daos-local',
    summary: 'complete DAOS system on one host, started with one command',
    depends: ['server', 'client', 's3', 'admin'].map((name) => `daos-${name} (= ${rootManifest().version})`),
    programs: [program('daos_local', 'local', 1)],
  },
];
