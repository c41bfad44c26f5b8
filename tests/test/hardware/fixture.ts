import { daosInit, type Container, type Daos } from '@daos/client';
import { ControlClient, loadControlConfig, poolQuery, smdQuery } from '@daos/control';
import { until } from '@daos/gurt/testing';
import { NvmeDevState } from '@daos/proto/ctl/smd';

import type { TempSystem } from '../../src/index.js';

/** An administrator and an application of a running system. */
export class Users {
  private constructor(
    private readonly temp: TempSystem,
    readonly daos: Daos,
    readonly admin: ControlClient,
  ) {}

  static async of(temp: TempSystem): Promise<Users> {
    const { agentDir, controlConfig } = temp.system;
    return new Users(temp, await daosInit({ agentDir }), new ControlClient(await loadControlConfig(controlConfig)));
  }

  async dmg(command: string): Promise<string> {
    const { code, stdout, stderr } = await this.temp.dmg(command.split(' '));
    if (code !== 0) throw new Error(`dmg ${command}: ${stderr}${stdout}`);
    return stdout;
  }

  async container(poolLabel: string, label: string, props?: Record<string, string>): Promise<Container> {
    const pool = await this.daos.poolConnect(poolLabel);
    if (props) await pool.contCreate({ label, props });
    return pool.contOpen(label, { mode: 'rw' });
  }

  async devices(rank: number) {
    const [answer] = (await smdQuery(this.admin, { about: 'devices', rank })).answers;
    return answer!.response.ranks[0]!.devices.map(({ uuid, tgtIds, ctrlr, availBytes }) => ({
      uuid,
      targets: tgtIds,
      path: ctrlr!.pciAddr,
      state: NvmeDevState[ctrlr!.devState],
      availBytes,
      host: answer!.host,
    })).sort((a, b) => (a.targets[0] ?? Infinity) - (b.targets[0] ?? Infinity));
  }

  /** Waits until the pool has rebuilt with so many targets excluded. */
  rebuilt(disabled: number): Promise<void> {
    return until(async () => {
      const info = await poolQuery(this.admin, 'tank', ['rebuild']);
      return ['done', 'idle'].includes(`${info.rebuild?.derivedState}`) && !info.rebuild?.degraded && info.disabledTargets === disabled;
    }, 200);
  }

  async close(): Promise<void> {
    this.admin.close();
    await this.daos.close();
  }
}
