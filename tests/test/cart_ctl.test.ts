import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { TempSystem, runCommand } from '../src/index.js';

it('cart_ctl changes an engine through the control plane, and reports its refusals', async () => {
  const temp = await TempSystem.shared({ targets: 1 });
  const cartCtl = (env: object, ...args: string[]) =>
    runCommand('cart', 'cart_ctl', args, { env: { ...env, HOME: temp.work }, cwd: temp.work });
  const admin = { DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
  expect(await cartCtl(admin, 'add_log_msg', '-m', 'by an administrator')).toMatchObject({ code: 0 });
  expect(await cartCtl(admin, 'enable_fi')).toMatchObject({ code: 1, stderr: expect.stringContaining('DER_NOSYS') });

  // This user knows the engine's address, but has no certificate.
  const [, uri] = /context 0: (\S+)/.exec((await cartCtl(admin, 'list_ctx')).stdout) ?? [];
  writeFileSync(join(temp.work, 'daos_server.attach_info_tmp'), `0 ${uri}\n`);
  writeFileSync(join(temp.work, '.daos_control.yml'), `hostlist: ['127.0.0.1:${temp.system.folder.readPlan()[0]?.port}']\n`);
  const refused = await cartCtl({ CRT_ATTACH_INFO_PATH: temp.work }, 'add_log_msg', '-m', 'by a user');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('certificate of dmg') });
  expect(readFileSync(join(temp.system.folder.logDir, 'daos_engine.0.log'), 'utf8').match(/by (an administrator|a user)/g)).toEqual([
    'by an administrator',
  ]);
});
