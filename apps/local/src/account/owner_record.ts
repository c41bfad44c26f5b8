import { systemGetAttr, systemSetAttr, type ControlClient, type ControlOptions } from '@daos/control';
import { z } from 'zod';

/** In the system database: it travels with the storage, and only an administrator can change it. */
const ATTRIBUTE = 'daos_local.owner';

const account = z.object({ user: z.string(), group: z.string(), uid: z.int(), gid: z.int() });
const schema = z.object({
  version: z.literal(1),
  owner: account,
  /** Unfinished changes of the owner, oldest first. */
  handovers: z.array(
    z.object({
      from: account,
      to: account,
      hasNames: z.boolean(),
      /** UUIDs of the containers whose content remains. Absent: all. */
      containers: z.array(z.string()).optional(),
    }),
  ),
});

export type OwnerRecord = z.infer<typeof schema>;
export type Handover = OwnerRecord['handovers'][number];

/** Undefined for a new system, and for one of a release before 0.7.0. */
export async function readOwnerRecord(client: ControlClient): Promise<OwnerRecord | undefined> {
  const text = (await systemGetAttr(client))[ATTRIBUTE];
  try {
    return text === undefined ? undefined : schema.parse(JSON.parse(text));
  } catch (cause) {
    throw new Error(`the system attribute ${ATTRIBUTE} is damaged, or was written by a later release: start the system with that`, {
      cause,
    });
  }
}

export function writeOwnerRecord(client: ControlClient, record: OwnerRecord, options?: ControlOptions): Promise<void> {
  return systemSetAttr(client, { [ATTRIBUTE]: JSON.stringify(record) }, options);
}
