import { findFreePorts, portsAreFree } from '@daos/gurt';

import { readState, writeState } from '../state_file.js';

/** The port that was free at the first start, so that bookmarks keep working; 0 while another program has it. */
export async function rememberedPort(file: string, subject: string, onStep: (step: string) => void): Promise<number> {
  if (!Number(readState(file))) await writeState(file, `${await findFreePorts(1)}\n`);
  const port = Number(readState(file));
  if (await portsAreFree(port, 1)) return port;
  onStep(`WARNING: port ${port} is in use, so ${subject} has another one this time; to move it, edit ${file}`);
  return 0;
}
