import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { LocalSystem, type LocalSystemOptions } from '@daos/local-app';

import { runCommand, type CommandOptions, type CommandResult } from './commands.js';
import { ENGINE_ENV } from './engine_env.js';
import { checkIntact, sharedSystem } from './shared_system.js';
import type { TestNetwork } from './test_network.js';

export interface TempSystemOptions extends Partial<LocalSystemOptions> {
  /** Its servers talk to each other over this network. */
  readonly network?: TestNetwork;
  /** Leaves out the engine settings that suit a machine shared by many tests. */
  readonly productionDefaults?: boolean;
}

/** Systems that were started and not removed. */
const open = new Set<TempSystem>();

/** A hook that took too long leaves its system behind, whose processes would keep the test run from ending. */
afterAll(() => Promise.all([...open].map((temp) => temp.remove())));

/** A local system in a temporary folder of its own, with the commands that talk to it. */
export class TempSystem {
  private constructor(
    readonly work: string,
    readonly system: LocalSystem,
    private readonly isShared = false,
  ) {}

  static async start({ network, engineEnv, productionDefaults, ...options }: TempSystemOptions = {}): Promise<TempSystem> {
    const work = await mkdtemp(join(tmpdir(), 'daos-test-'));
    const serverEnv = network && ((server: number) => network.serverEnv(server));
    const system = new LocalSystem({
      dir: join(work, 'system'),
      engineEnv: { ...(!productionDefaults && ENGINE_ENV), ...engineEnv },
      ...(serverEnv && { serverEnv }),
      ...options,
    });
    network?.connect(() => system.folder.readPlan());
    const temp = new TempSystem(work, system);
    open.add(temp);
    try {
      await system.start();
    } catch (error) {
      await temp.remove();
      throw error;
    }
    return temp;
  }

  /** For a suite that neither stops nor reconfigures anything: see `sharedSystem`. */
  static async shared({ targets }: { readonly targets?: number } = {}): Promise<TempSystem> {
    const system = await sharedSystem(targets, { ...process.env, ...ENGINE_ENV });
    const temp = new TempSystem(await mkdtemp(join(tmpdir(), 'daos-test-')), system, true);
    open.add(temp);
    return temp;
  }

  /** The process of a rank's engine, which has to be running. */
  async pidOfRank(rank: number): Promise<number> {
    const env = { DAOS_AGENT_DRPC_DIR: this.system.agentDir };
    const { stdout, stderr } = await runCommand('cart', 'cart_ctl', ['get_pid', '--rank', String(rank)], { env });
    const pid = /pid: (\d+)/.exec(stdout)?.[1];
    if (pid === undefined) throw new Error(`cart_ctl did not report the process of rank ${rank}: ${stderr}`);
    return Number(pid);
  }

  dmg(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
    return runCommand('dmg', 'dmg', ['-o', this.system.controlConfig, ...args], options);
  }

  daos(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
    return runCommand('daos', 'daos', args, { ...options, env: { DAOS_AGENT_DRPC_DIR: this.system.agentDir, ...options.env } });
  }

  /** The directory with the `scm` and `data` directories of a rank. Ranks are assigned in the order in which engines join. */
  storageOf(rank: number): string {
    const storage = join(this.system.folder.dir, 'storage');
    const hasRank = (superblock: string): boolean =>
      existsSync(superblock) && readFileSync(superblock, 'utf8').includes(`\nrank: ${rank}\n`);
    const engine = readdirSync(storage).find((name) => hasRank(join(storage, name, 'scm', 'superblock')));
    if (engine === undefined) throw new Error(`no storage below ${storage} has rank ${rank}`);
    return join(storage, engine);
  }

  async remove(): Promise<boolean> {
    open.delete(this);
    const orderly = await this.system.stop();
    await rm(this.work, { recursive: true, force: true });
    if (this.isShared) await checkIntact(this.system);
    return orderly;
  }
}
