import { getLogger, LogLevel } from '@daos/gurt';

import { FrameType, type FrameHeader } from './frame.js';

const log = getLogger('hg');
const TYPE_NAMES = new Map<number, string>(Object.entries(FrameType).map(([name, type]) => [type, name]));

/**
 * Logs a frame if the log mask includes `hg=DEBUG`. The text in brackets is equal at both ends, which pairs the sender's line with the
 * receiver's. The time is that of the host's monotonic clock, so it orders the lines of all processes of one host.
 */
export function traceFrame(event: 'sent' | 'received', header: FrameHeader): void {
  if (log.enabled(LogLevel.DEBUG)) log.debug(`${event} frame [${describe(header)}] at ${process.hrtime.bigint()} ns`);
}

function describe({ type, opcode, rpcId, srcRank, srcTag, dstRank, dstTag, hlc, bulk, dataLength }: FrameHeader): string {
  const route = `${srcRank}:${srcTag}>${dstRank}:${dstTag}`;
  return `${TYPE_NAMES.get(type) ?? type} opcode=0x${opcode.toString(16)} id=${rpcId} ${route} hlc=${hlc} bulk=${bulk} data=${dataLength}`;
}
