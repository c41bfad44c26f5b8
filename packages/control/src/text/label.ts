import { isLabel, isUuid } from '@daos/common';

export { isLabel };

/** True when `text` can be a "label or UUID" argument. */
export function isLabelOrUuid(text: string): boolean {
  return isUuid(text) || isLabel(text);
}

const SYSTEM_NAME_BYTES_MAX = 15;

/** True for the name of a system. Letters outside of ASCII count as several. */
export function isSystemName(text: string): boolean {
  return text !== '' && Buffer.byteLength(text) <= SYSTEM_NAME_BYTES_MAX;
}

/** What is wrong with a text that is none. */
export const SYSTEM_NAME_RULE = `invalid system name: must be 1 to ${SYSTEM_NAME_BYTES_MAX} characters (at most ${SYSTEM_NAME_BYTES_MAX} bytes)`;
