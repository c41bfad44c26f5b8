// What is compared. Only calls that every release has: the library may be that of any checkout.
import type { Container, DaosObject } from '@daos/client';
import type { Dfs } from '@daos/dfs';

const MIB = 2 ** 20;
/** Values of a workload; they are written again and again. */
const SMALL_VALUES = 4096;
const LARGE_VALUES = 64;
const AKEYS = 16;
const FOLDERS = 16;
/** As in mdtest-hard. */
const SMALL_FILE_BYTES = 3901;

/** Calls that are timed together. */
export interface Phase {
  readonly name: string;
  readonly count: number;
  readonly inFlight: number;
  /** Of each call. */
  readonly bytes: number;
  readonly call: (i: number) => Promise<unknown>;
}

export interface Workload {
  readonly name: string;
  /** Turns that do not count. None: each turn has a new process. */
  readonly warmTurns: number;
  /** The phases of a turn. `own`: a name that nobody else uses. */
  readonly prepare: (store: Store, own: string) => Promise<readonly Phase[]>;
}

/** What the library of a checkout opens. */
export interface Store {
  newContainer(label: string): Promise<Container>;
  mountHome(): Promise<Dfs>;
}

export const WORKLOADS: readonly Workload[] = [
  ...[16, 32].flatMap((inFlight) => [64, 4096].map((bytes) => singleValues(bytes, inFlight))),
  ...[1, 16].map(largeArrays),
  files('first files of a process', 1, 0),
  files('files', 1, 5),
  files('files', 16, 5),
  smallFiles(),
];

function singleValues(bytes: number, inFlight: number): Workload {
  const name = `${bytes} B, ${inFlight} in flight`;
  const prepare = async (store: Store, own: string): Promise<Phase[]> => {
    const object = await newObject(store, own);
    const value = Buffer.alloc(bytes, 'v');
    const dkey = (i: number): string => `dkey ${Math.floor((i % SMALL_VALUES) / AKEYS)}`;
    const akey = (i: number): string => `akey ${i % AKEYS}`;
    const each = { count: 2 * SMALL_VALUES, inFlight, bytes };
    return [
      { name: `update of ${name}`, ...each, call: (i) => object.update(undefined, dkey(i), [{ akey: akey(i), type: 'single', value }]) },
      { name: `fetch of ${name}`, ...each, call: (i) => object.fetch(undefined, dkey(i), [{ akey: akey(i), type: 'single' }]) },
    ];
  };
  return { name, warmTurns: 2, prepare };
}

function largeArrays(inFlight: number): Workload {
  const name = `1 MiB, ${inFlight} in flight`;
  const prepare = async (store: Store, own: string): Promise<Phase[]> => {
    const object = await newObject(store, own);
    const value = Buffer.alloc(MIB, 'v');
    const iod = { akey: 'array', type: 'array', recordSize: 1, recxs: [{ idx: 0n, nr: BigInt(MIB) }] } as const;
    const spare: Buffer[] = [];
    const fetch = async (i: number): Promise<void> => {
      const into = spare.pop() ?? Buffer.alloc(MIB);
      await object.fetch(undefined, `dkey ${i % LARGE_VALUES}`, [{ into, ...iod }]);
      spare.push(into);
    };
    const update = (i: number): Promise<void> => object.update(undefined, `dkey ${i}`, [{ value, ...iod }]);
    return [
      { name: `update of ${name}`, count: LARGE_VALUES, inFlight, bytes: MIB, call: update },
      { name: `fetch of ${name}`, count: 4 * LARGE_VALUES, inFlight, bytes: MIB, call: fetch },
    ];
  };
  return { name, warmTurns: 2, prepare };
}

function files(what: string, inFlight: number, warmTurns: number): Workload {
  const name = `${what}, ${inFlight} in flight`;
  const prepare = async (store: Store, own: string): Promise<Phase[]> => {
    const dfs = await store.mountHome();
    for (let folder = 0; folder < FOLDERS; folder++) await dfs.mkdir(`/${own}/${folder}`, { recursive: true });
    const path = (i: number): string => `/${own}/${i % FOLDERS}/${i}`;
    const create = async (i: number): Promise<void> => (await dfs.open(path(i), { create: true, exclusive: true, access: 'rw' })).close();
    const each = { count: 1000, inFlight, bytes: 0 };
    return [
      { name: `create of ${name}`, ...each, call: create },
      { name: `stat of ${name}`, ...each, call: (i) => dfs.stat(path(i)) },
      { name: `unlink of ${name}`, ...each, call: (i) => dfs.remove(path(i)) },
    ];
  };
  return { name, warmTurns, prepare };
}

function smallFiles(): Workload {
  const name = 'small files, 1 in flight';
  const prepare = async (store: Store, own: string): Promise<Phase[]> => {
    const dfs = await store.mountHome();
    await dfs.mkdir(`/${own}`);
    const data = Buffer.alloc(SMALL_FILE_BYTES, 'v');
    const each = { count: 500, inFlight: 1, bytes: 0 };
    return [
      { name: `write of ${name}`, ...each, bytes: data.length, call: (i) => dfs.writeFile(`/${own}/${i}`, data) },
      { name: `stat of ${name}`, ...each, call: (i) => dfs.stat(`/${own}/${i}`) },
      { name: `read of ${name}`, ...each, bytes: data.length, call: (i) => dfs.readFile(`/${own}/${i}`) },
      { name: `unlink of ${name}`, ...each, call: (i) => dfs.remove(`/${own}/${i}`) },
    ];
  };
  return { name, warmTurns: 3, prepare };
}

async function newObject(store: Store, label: string): Promise<DaosObject> {
  const container = await store.newContainer(label);
  return container.objOpen(container.generateOid({ hi: 0n, lo: 1n }, 0, { class: 'SX' }), { mode: 'rw' });
}
