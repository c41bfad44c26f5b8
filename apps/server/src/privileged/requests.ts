import { z } from 'zod';

const name = z.string().min(1).max(4096);

/** All that needs root. A request only selects a mount point or a device of the configuration, which supplies everything else. */
export const requestSchema = z.discriminatedUnion('op', [
  /** Mounts the file system that a format has made. Without one, it does nothing. */
  z.strictObject({ op: z.literal('mount'), mount: name }),
  /** As `mount`, but first makes the file system if the device is blank. */
  z.strictObject({ op: z.literal('format'), mount: name }),
  /** Makes the user of `daos_server` the owner of a data device. */
  z.strictObject({ op: z.literal('hand_over'), device: name }),
  /** Returns an SSD to the kernel's driver. */
  z.strictObject({ op: z.literal('bind'), device: name }),
  /** Its result is the SMART log page. */
  z.strictObject({ op: z.literal('smart_log'), device: name }),
]);

export type PrivilegedRequest = z.infer<typeof requestSchema>;

/** Carries out a request; the result is empty unless the request says otherwise. */
export type Privileged = (request: PrivilegedRequest) => Promise<Uint8Array>;

export const replySchema = z.union([z.strictObject({ result: z.base64() }), z.strictObject({ der: z.string(), detail: z.string() })]);

export type HelperReply = z.infer<typeof replySchema>;

/** The helper's socket carries dRPC with this one method, whose bodies are JSON. */
export const HELPER_MODULE = 1;
export const HELPER_METHOD = 1;

export function helperSocketPath(): string {
  return process.env['DAOS_HELPER_SOCKET'] ?? '/run/daos_server_helper/helper.sock';
}
