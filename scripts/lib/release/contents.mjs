// What a release holds: the programs of each package, and what else they need.
import { engineEntryPoints } from '../../../apps/engine/scripts/entry_points.mjs';

/** `app`: folder below `apps`. `start`: its entry, a file that runs the program; the others are loaded by URL from beside it. `isQuick`: see bundle_program.mjs. */
const program = (name, app, section, { start = `apps/${app}/dist/src/main.js`, beside = () => ({}), isQuick = false } = {}) => ({
  name,
  app,
  section,
  isQuick,
  entryPoints: () => ({ main: start, ...beside() }),
});
const tool = (name, app, section) => program(name, app, section, { start: `apps/${app}/bin/${name}.mjs` });

export const PACKAGES = [
  {
    name: 'daos-server',
    summary: 'servers of a DAOS system',
    unit: 'daos_server',
    user: 'daos_server',
    needsLmdb: true,
    programs: [
      program('daos_server', 'server', 8),
      program('daos_engine', 'engine', 8, { beside: engineEntryPoints, isQuick: true }),
      tool('daos_metrics', 'metrics', 8),
      tool('ddb', 'ddb', 8),
    ],
  },
  {
    name: 'daos-client',
    summary: 'agent and commands for users of a DAOS system',
    unit: 'daos_agent',
    user: 'daos_agent',
    programs: [
      program('daos', 'daos', 1, { isQuick: true }),
      program('daos_agent', 'agent', 8),
      program('dfuse', 'dfuse', 1),
      tool('mount.daos', 'dfuse', 8),
      tool('self_test', 'cart', 1),
      tool('cart_ctl', 'cart', 1),
    ],
  },
  { name: 'daos-admin', summary: 'command for administrators of a DAOS system', programs: [program('dmg', 'dmg', 8, { isQuick: true })] },
];
