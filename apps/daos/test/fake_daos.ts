import type { Container, ContainerAcl, ContainerInfo, ContainerOpenOptions, Daos, Pool, PoolInfo, PropValue } from '@daos/client';
import { Acl, DaosError, aceParse, aclPrincipalParse, unixNsToHlc, type Epoch } from '@daos/common';
import { runCli } from '@daos/control/cli';

import { PROGRAM } from '../src/program.js';
import { useDaos } from '../src/session.js';

export const POOL_UUID = '1d48e9fc-a45a-4525-a59c-26fa40c76033';
export const CONT_UUID = 'c8d2ece1-d381-4173-835b-3a35b7797fad';

/** 2026-11-23 04:00:53.45008 UTC, as the store counts time. */
export const OPEN_TIME = unixNsToHlc(1_795_406_453_450_080_256n);

type Attributes = Map<string, Uint8Array>;

export interface FakeContainer {
  readonly uuid: string;
  label: string | undefined;
  readonly type: string;
  readonly attrs: Attributes;
  busy?: boolean;
  readonly props?: readonly PropValue[];
  readonly snapshots?: Epoch[];
  snapshotName?: string | undefined;
  /** Without it, the servers are of a release that cannot tell. */
  readonly usage?: Awaited<ReturnType<Container['usage']>>;
  acl?: ContainerAcl;
  /** Further methods of its objects. */
  readonly object?: Partial<ReturnType<Container['objOpen']>>;
  /** How it was opened last. */
  opened?: ContainerOpenOptions;
}

export interface FakeSystem {
  readonly containers: FakeContainer[];
  readonly attrs: Attributes;
  readonly denied?: boolean;
  readonly initFailure?: Error;
}

export function fakeSystem(changes: Partial<FakeSystem> = {}): FakeSystem {
  return { containers: [{ uuid: CONT_UUID, label: 'c1', type: 'unknown', attrs: new Map() }], attrs: new Map(), ...changes };
}

export interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs `daos` against a system in memory. Trailing blanks are cut, as nobody sees them. */
export async function daos(system: FakeSystem, ...argv: string[]): Promise<Ran> {
  useDaos(() => (system.initFailure ? Promise.reject(system.initFailure) : Promise.resolve(fakeDaos(system))));
  let out = '';
  let err = '';
  const streams = { stdout: { write: (text: string) => (out += text) }, stderr: { write: (text: string) => (err += text) } };
  const code = await runCli(PROGRAM, argv, streams);
  return { code, out: out.replaceAll(/ +$/gm, ''), err };
}

function missing(what: string): DaosError {
  return new DaosError('NONEXIST', what);
}

function attributeMethods(attrs: Attributes): Pick<Pool, 'setAttrs' | 'getAttrs' | 'listAttrs' | 'delAttrs'> {
  return {
    setAttrs: async (added) => {
      for (const [name, value] of Object.entries(added)) attrs.set(name, typeof value === 'string' ? Buffer.from(value) : value);
    },
    getAttrs: async (names) =>
      names.map((name) => {
        const value = attrs.get(name);
        if (!value) throw missing(name);
        return value;
      }),
    listAttrs: async () => [...attrs.keys()],
    delAttrs: async (names) => names.forEach((name) => attrs.delete(name)),
  };
}

const POOL_INFO: PoolInfo = {
  uuid: POOL_UUID,
  label: 'dp',
  targetCount: 1,
  activeTargetCount: 1,
  disabledTargetCount: 0,
  isDegraded: false,
  mapVersion: 1,
  layoutVersion: 4,
  upgradeLayoutVersion: 4,
  leaderRank: 0,
  serviceRanks: [0],
  enabledRanks: [0],
  state: 'Ready',
  rebuildState: 'idle',
  tiers: [
    {
      mediaType: 'scm',
      totalBytes: 1_500_000_256,
      freeBytes: 870_255_296,
      minBytes: 870_255_296,
      maxBytes: 870_255_296,
      meanBytes: 870_255_296,
    },
    { mediaType: 'nvme', totalBytes: 0, freeBytes: 0, minBytes: 0, maxBytes: 0, meanBytes: 0 },
  ],
};

function fakeDaos(system: FakeSystem): Daos {
  const parts: Partial<Daos> = {
    system: 'daos_server',
    systemInfo: () => ({
      name: 'daos_server',
      provider: 'ofi+tcp',
      agentPath: '/var/run/daos_agent/daos_agent.sock',
      serverVersion: '2.9.100',
      rankUris: [{ rank: 0, uri: 'ofi+tcp://127.0.0.1:31416' }],
      accessPointRanks: [0],
      tls: undefined,
    }),
    poolConnect: async (id) => {
      if (system.denied) throw new DaosError('NO_PERM');
      if (id !== 'dp' && id !== POOL_UUID) throw missing(id);
      return fakePool(system);
    },
    poolList: async () => [{ uuid: POOL_UUID, label: 'dp', serviceRanks: [0] }],
    close: async () => undefined,
  };
  return parts as Daos;
}

function fakePool(system: FakeSystem): Pool {
  const find = (id: string): FakeContainer => {
    const found = system.containers.find((container) => container.uuid === id || container.label === id);
    if (!found) throw missing(id);
    return found;
  };
  const parts: Partial<Pool> = {
    uuid: POOL_UUID,
    label: 'dp',
    ...attributeMethods(system.attrs),
    query: async () => POOL_INFO,
    contList: async () => system.containers.map(({ uuid, label }) => ({ uuid, label })),
    contCreate: async (options = {}) => {
      if (options.label !== undefined && system.containers.some(({ label }) => label === options.label)) throw new DaosError('EXIST');
      system.containers.push({ uuid: CONT_UUID, label: options.label, type: options.type ?? 'unknown', attrs: new Map() });
      return CONT_UUID;
    },
    contOpen: async (id, options = {}) => {
      const found = find(id);
      found.opened = options;
      return fakeContainer(found);
    },
    contDestroy: async (id, options = {}) => {
      const found = find(id);
      if (found.busy && !options.force) throw new DaosError('BUSY');
      system.containers.splice(system.containers.indexOf(found), 1);
    },
    close: async () => undefined,
  };
  return parts as Pool;
}

/** Snapshots and access control of a container in memory. */
function metadataMethods(stored: FakeContainer): Partial<Container> {
  const { snapshots = [] } = stored;
  const acl = (): ContainerAcl => stored.acl ?? { entries: ['A::OWNER@:rwdtTaAo', 'A:G:GROUP@:rwtT'], owner: 'root@', group: 'root@' };
  const change = (make: (old: Acl) => Acl): void => {
    stored.acl = { ...acl(), entries: make(Acl.parse(acl().entries)).format() };
  };
  return {
    createSnapshot: async ({ name } = {}) => {
      stored.snapshotName = name;
      snapshots.push(OPEN_TIME);
      return OPEN_TIME;
    },
    txOpenSnap: (epoch) => ({ epoch }) as ReturnType<Container['txOpenSnap']>,
    listSnapshots: async () => snapshots,
    snapshots: async () => snapshots.map((epoch) => ({ epoch, name: stored.snapshotName })),
    findSnapshot: (name) => (name === stored.snapshotName ? Promise.resolve(OPEN_TIME) : Promise.reject(missing('snapshot'))),
    usage: () => (stored.usage ? Promise.resolve(stored.usage) : Promise.reject(new DaosError('NOTSUPPORTED'))),
    destroySnapshot: async (range) => {
      const { lo, hi } = typeof range === 'bigint' ? { lo: range, hi: range } : range;
      if (lo !== hi) throw new DaosError('INVAL');
      if (!snapshots.includes(lo)) throw missing('snapshot');
      snapshots.splice(snapshots.indexOf(lo), 1);
    },
    rollback: () => Promise.reject(new DaosError('NOSYS')),
    getAcl: async () => acl(),
    updateAcl: async (entries) => change((old) => old.with(entries.map(aceParse))),
    overwriteAcl: async (entries) => change(() => Acl.parse(entries)),
    deleteAcl: async (principal) => {
      const { principalType, principal: name } = aclPrincipalParse(principal);
      change((old) => old.without(principalType, name));
    },
    setOwner: async ({ user, group, noCheck }) => {
      if (user === 'bob@' && !noCheck) throw missing('bob');
      stored.acl = { ...acl(), ...(user && { owner: user }), ...(group && { group }) };
    },
  };
}

function fakeContainer(stored: FakeContainer): Container {
  const info: ContainerInfo = {
    uuid: stored.uuid,
    label: stored.label,
    layoutType: stored.type,
    latestSnapshot: 0n,
    snapshotCount: 0,
    redundancyFactor: 0,
    handleCount: 1,
    openTime: OPEN_TIME,
    closeModifyTime: 0n,
  };
  const parts: Partial<Container> = {
    uuid: stored.uuid,
    label: stored.label,
    writable: true,
    ...attributeMethods(stored.attrs),
    ...metadataMethods(stored),
    query: async () => info,
    getProps: async () => [...(stored.props ?? [{ name: 'status', value: 'HEALTHY' }])],
    setProps: async (props) => {
      if (typeof props.label === 'string') stored.label = props.label;
    },
    objOpen: (oid) => {
      if (oid.hi < 1n << 32n) throw new DaosError('INVAL');
      const layout = { version: 1, className: 'S2', groups: [[{ rank: 0, target: 0 }], [{ rank: 0, target: 1 }]] };
      const close = async () => undefined;
      return { layout: () => layout, close, [Symbol.asyncDispose]: close, ...stored.object } as unknown as ReturnType<Container['objOpen']>;
    },
    objects: async function* () {
      yield { hi: 281479271677952n, lo: 0n };
    },
    names: async function* () {},
    close: async () => undefined,
    [Symbol.asyncDispose]: async () => undefined,
  };
  return parts as Container;
}
