/** An engine with a D_FI_CONFIG in all of its threads: prints whether a fault fires on its targets. The storage folder is the argument. */
import { CTL_FI_TOGGLE, CTL_SET_FI_ATTR, type RpcDef } from '@daos/cart';

import { startEngine } from '../src/index.js';

const ID = 78;
const [, , dir = ''] = process.argv;
const modules = [{ url: new URL('./sample_module.js', import.meta.url).href, exportName: 'sampleModule' }];
const engine = await startEngine({ modules, targetCount: 2, storageDir: dir, socketDir: dir, standalone: { rank: 0 } });
const change = <Req>(rpc: RpcDef<Req, object>, input: Req) => engine.xs.ctlChange(rpc.opcode, rpc.request.encode(input));
const fired: boolean[][] = [];
const look = async (): Promise<void> => void fired.push(await engine.xs.onTargets<number, boolean>('fails', ID));
await look();
await change(CTL_SET_FI_ATTR, { id: ID, maxFaults: 0, probabilityPercent: 100, errorCode: 0 });
await look();
await change(CTL_FI_TOGGLE, { isEnabled: false });
await look();
await change(CTL_FI_TOGGLE, { isEnabled: true });
await look();
await engine.stop();
process.stdout.write(JSON.stringify(fired));
