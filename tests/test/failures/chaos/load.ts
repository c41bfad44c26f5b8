import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Container, KvObject } from '@daos/client';
import { seededRandom, type Random } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

const PATIENT = { timeoutMs: 150_000 };
export const KEYS = Array.from({ length: 12 }, (_, i) => `chaos-key-${i + 10}`);
const ACCOUNTS = ['a', 'b', 'c', 'd'];
const BALANCE = 1000;
const PAUSE_MS = 100;

/** A value that is overwritten, and read back. */
interface Register {
  readonly name: string;
  readonly bytes: number;
  write(value: Buffer): Promise<unknown>;
  read(): Promise<Uint8Array | undefined>;
  /** The last acknowledged value, and the values of the writes that have failed since. */
  possible: Buffer[];
}

/** Replicated, erasure-coded, transactional and mount load that knows what each read must return. */
export class ChaosLoad {
  readonly counts = { writes: 0, reads: 0, transfers: 0, refusedForSpace: 0 };
  /** While it is set, a write may fail for lack of space. No other failure is ever accepted. */
  mayBeFull = false;
  private readonly random: Random;
  private readonly groups: Register[][] = [];
  private readonly objects: KvObject[] = [];
  private bank!: KvObject;

  private constructor(
    private readonly cont: Container,
    seed: number,
  ) {
    this.random = seededRandom(seed);
  }

  static async create(cont: Container, mount: string, seed: number): Promise<ChaosLoad> {
    const load = new ChaosLoad(cont, seed);
    for (const name of ['RP_2GX', 'EC_2P1GX']) {
      const kv = await cont.kvCreate({ class: name });
      load.objects.push(kv);
      load.add(name, (key) => ({ write: (value) => kv.put(key, value, PATIENT), read: () => kv.get(key, PATIENT) }));
    }
    load.add('mount', (key) => ({ write: (value) => overwrite(join(mount, key), value), read: () => readFile(join(mount, key)) }));
    for (const register of load.groups.flat()) await load.write(register);
    load.bank = await cont.kvCreate({ class: 'RP_2GX' });
    load.objects.push(load.bank);
    for (const account of ACCOUNTS) await load.bank.put(account, String(BALANCE));
    return load;
  }

  /** Runs the load for as long as `fault` takes. */
  async during(fault: () => Promise<void>): Promise<void> {
    let isOver = false;
    const repeat = async (step: () => Promise<void>) => {
      for (; !isOver; await sleep(PAUSE_MS)) await step();
    };
    // The second half of each group is never written again, so only a rebuild or a repair can keep it intact.
    const workers = this.groups.map((group) =>
      repeat(async () => {
        await this.write(group[this.random.below(KEYS.length / 2)]!);
        await this.check(group[this.random.below(KEYS.length)]!);
      }),
    );
    const ended = await Promise.allSettled([fault().finally(() => (isOver = true)), ...workers, repeat(() => this.transfer())]);
    for (const outcome of ended) if (outcome.status === 'rejected') throw outcome.reason;
  }

  /** Waits, during a fault, until each kind of load has had a write acknowledged. */
  async everyWriterSucceeds(): Promise<void> {
    const before = this.groups.map((group) => group.map(({ possible }) => possible));
    const { transfers } = this.counts;
    const hasWritten = (group: Register[], i: number) => group.some(({ possible }, key) => possible !== before[i]![key]);
    await until(() => this.counts.transfers > transfers && this.groups.every(hasWritten), PAUSE_MS);
  }

  /** Throws unless everything reads as it was acknowledged. */
  async checkAll(): Promise<void> {
    for (const register of this.groups.flat()) await this.check(register);
    const balances = await Promise.all(ACCOUNTS.map((account) => this.bank.get(account, { encoding: 'utf8' })));
    expect(balances.reduce((sum, balance) => sum + Number(balance), 0)).toBe(ACCOUNTS.length * BALANCE);
  }

  /** Throws unless all replicas and all parity agree. */
  async verifyShards(): Promise<void> {
    for (const { oid } of this.objects) await this.cont.objOpen(oid).verify(undefined);
  }

  private add(kind: string, access: (key: string) => Pick<Register, 'read' | 'write'>): void {
    this.groups.push(KEYS.map((key, i) => ({ name: `${kind} ${key}`, bytes: i % 2 ? 300 : 40_000, possible: [], ...access(key) })));
  }

  private async write(register: Register): Promise<void> {
    const value = Buffer.from(this.random.bytes(register.bytes));
    register.possible.push(value);
    if (!(await this.unlessFull(register.write(value)))) return;
    register.possible = [value];
    this.counts.writes++;
  }

  private async check({ name, read, possible }: Register): Promise<void> {
    const found = await read();
    if (!found || !possible.some((value) => value.equals(found))) throw new Error(`${name}: read ${found?.length} wrong bytes`);
    this.counts.reads++;
  }

  private async transfer(): Promise<void> {
    const from = this.random.below(ACCOUNTS.length);
    const changes = [[ACCOUNTS[from]!, -7] as const, [ACCOUNTS[(from + 1) % ACCOUNTS.length]!, 7] as const];
    const done = this.cont.runTx(async (tx) => {
      for (const [account, amount] of changes) {
        const balance = Number(await this.bank.get(account, { tx, encoding: 'utf8', ...PATIENT }));
        await this.bank.put(account, String(balance + amount), { tx });
      }
    }, PATIENT);
    if (await this.unlessFull(done)) this.counts.transfers++;
  }

  private async unlessFull(write: Promise<unknown>): Promise<boolean> {
    const wasFull = this.mayBeFull;
    try {
      await write;
      return true;
    } catch (error) {
      if (!(wasFull || this.mayBeFull) || !/NOSPACE|ENOSPC/.test(String(error))) throw error;
      this.counts.refusedForSpace++;
      return false;
    }
  }
}

/** In place, so that a failed write leaves the old content or the new one. */
async function overwrite(path: string, value: Buffer): Promise<void> {
  const file = await open(path, 'r+').catch(() => open(path, 'wx'));
  try {
    await file.write(value, 0, value.length, 0);
    await file.sync();
  } finally {
    await file.close();
  }
}
