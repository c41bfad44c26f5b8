import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { DAOS_VERSION } from '@daos/common';
import { FEATURE_LEVELS } from '@daos/common/internal';

import { WORKSPACE } from '../../src/index.js';

/** By the module's ID, which is the highest byte of an opcode. */
const SERVICES = {
  1: 'Management',
  2: 'Pool',
  3: 'Container',
  4: 'Object',
  5: 'Rebuild',
  6: 'Service replica',
  7: 'Raft',
  10: 'Transaction',
  12: 'Checker',
};
const CONSTANTS = [
  ['CaRT frames', 'packages/cart', 'wire/frame', 'WIRE_VERSION_MIN', 'WIRE_VERSION'],
  ['System database', 'apps/server', 'system/system_state', 'SCHEMA_VERSION'],
  ['Pool service', 'packages/pool', 'ds/service/layout', 'POOL_GLOBAL_VERSION'],
  ['Replicated database', 'packages/rdb', 'layout', 'LAYOUT_VERSIONS'],
  ['Shard layout', 'packages/vos', 'shard/superblock', 'LAYOUT_VERSION_MIN', 'LAYOUT_VERSION'],
  ['Write-ahead log', 'packages/vos', 'umem/log/log_record', 'VERSION_MIN', 'VERSION'],
  ['POSIX layout', 'packages/dfs', 'layout', 'LAYOUT_VERSION'],
  ['Archive', 'packages/archive', 'format/format', 'VERSIONS'],
  ['Messages over libfabric', 'packages/cart', 'provider/libfabric/message', 'VERSION'],
  ['Block device', 'packages/bio', 'kdev/record', 'VERSION'],
] as const;

const read = (path: string) => readFileSync(join(WORKSPACE, path), 'utf8');
const load = (project: string, file: string) => import(join(WORKSPACE, project, 'dist/src', `${file}.js`));
const rangeOf = (versions: number[]) => [...new Set([Math.min(...versions), Math.max(...versions)])].join('-');

async function opcodes(): Promise<number[]> {
  const found: number[] = [];
  for (const project of readdirSync(join(WORKSPACE, 'packages')).map((name) => `packages/${name}`)) {
    for (const file of readdirSync(join(WORKSPACE, project, 'src')).filter((name) => /^(\w+_)?rpc\.ts$/.test(name))) {
      const exported = Object.values<object>(await load(project, file.slice(0, -3)));
      found.push(...exported.flatMap((one) => [one, ...Object.values(one)]).flatMap((one) => (one?.callers ? one.opcode : [])));
    }
  }
  return found;
}

it('the last column of the table of versions is what this release supports', async () => {
  const supported: Record<string, string> = {
    'Protocol or schema': JSON.parse(read('package.json')).version,
    'Control protocol': DAOS_VERSION,
  };
  const all = await opcodes();
  for (const id of new Set(all.map((opcode) => opcode >>> 24))) {
    const versions = all.filter((opcode) => opcode >>> 24 === id).map((opcode) => (opcode >>> 16) & 0xff);
    supported[`${SERVICES[id as keyof typeof SERVICES] ?? id} RPCs`] = rangeOf(versions);
  }
  for (const [row, project, file, ...names] of CONSTANTS) {
    const exported = await load(project, file);
    supported[row] = rangeOf(names.flatMap((name) => exported[name]));
  }
  const [table = ''] = /^\| Protocol or schema .*(\n\|.*)+/m.exec(read('docs/reference/versions.md')) ?? [];
  const rows = [...table.matchAll(/^\| (.+?) \|.* (\S+) \|$/gm)].map(([, name, last]) => [name, last]);
  expect(Object.fromEntries(rows)).toEqual(supported);
});

it('the table of feature levels is that of the code', () => {
  const rows = FEATURE_LEVELS.map(
    (row) => `| ${[row.level, row.version, row.serves, row.enables || 'none', row.shardLayout].join(' | ')} |`,
  );
  expect(read('docs/reference/versions.md').match(/^\| \d+ \|.*/gm)).toEqual(rows);
});
