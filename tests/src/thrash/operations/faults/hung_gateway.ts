import { errorMessage } from '@daos/gurt';

import { Violation } from '../../model/violation.js';
import { sendSignal } from '../../system/programs.js';
import type { Operation } from '../operation.js';

const REPLACEMENT_MS_MAX = 120_000;

/** The gateway of `daos_local` stops for good. `status` fails until it is replaced. */
export const hungGateway: Operation = {
  name: 'hungGateway',
  role: 'fault',
  applies: ({ hasDisks }) => hasDisks,
  async run(world) {
    const { service } = world.host;
    const gateway = (): number | undefined => service.processes().find(({ name }) => name === 'daos_s3')?.pid;
    const hung = gateway();
    if (hung === undefined) return;
    world.conditions.begin(/\b(daos_)?s3\b/);
    world.log(`SIGSTOP for daos_s3, process ${hung}`);
    sendSignal(hung, 'SIGSTOP');
    if ((await service.status()).code === 0 && gateway() === hung)
      world.report(new Violation('wrong health', 'status succeeds with a hung gateway'));
    const expectGone = async (): Promise<void> => {
      if (gateway() === hung) throw new Error('the hung gateway is still there');
    };
    await world.eventually(REPLACEMENT_MS_MAX, expectGone).catch((error: unknown) => {
      sendSignal(hung, 'SIGKILL');
      throw new Violation('no recovery', errorMessage(error));
    });
  },
};
