import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { errorMessage } from '@daos/gurt';
import { parse } from 'yaml';
import { z } from 'zod';

import { SIZES_DEFAULT } from './sizes.js';

const count = z.int().positive();
const engine = z.object({
  targets: count,
  fabric_iface_port: count,
  storage: z.tuple([
    z.object({ scm_mount: z.string().optional(), scm_size: z.number().positive().default(SIZES_DEFAULT.scmGib) }),
    z.object({ bdev_list: z.array(z.string()).optional(), bdev_size: z.number().positive().default(SIZES_DEFAULT.dataGib) }),
  ]),
});
const server = z.object({ port: count, mgmt_svc_replicas: z.array(z.string()).min(1), engines: z.tuple([engine], engine) });

/** The settings that one start of a local system takes over from the previous one. */
export type StoredServer = z.infer<typeof server>;

/** Reads a server's configuration file. Throws `damagedConfig` if it is missing, truncated or malformed. */
export function readStoredServer(path: string): StoredServer {
  let content: unknown;
  try {
    content = parse(readFileSync(path, 'utf8'), { logLevel: 'error' });
  } catch (error) {
    throw damagedConfig(path, `cannot be read (${errorMessage(error).split('\n', 1).join('')})`);
  }
  const { data, error } = server.safeParse(content);
  if (data) return data;
  throw damagedConfig(
    path,
    `is damaged (${content === null ? 'it is empty' : `no valid ${error.issues[0]?.path.join('.') || 'settings'}`})`,
  );
}

/** The error for a configuration from which the system cannot start, with the remedy. */
export function damagedConfig(path: string, problem: string): Error {
  return new Error(
    `${path} ${problem}. The stored data is not affected. Remove ${join(dirname(path), 'daos_server*.yml')}, and start again with the ` +
      '--servers, --engines, --targets and --size that the system had',
  );
}
