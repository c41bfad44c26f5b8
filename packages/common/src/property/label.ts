import { isUuid, type Uuid } from '../uuid.js';

const LABEL_LENGTH_MAX = 127;
const INCOMPLETE_PREFIX = 'incomplete.';

/** Texts that stand for "no label" in stored metadata. */
export const POOL_LABEL_NOT_SET = 'pool_label_not_set';
export const CONTAINER_LABEL_NOT_SET = 'container_label_not_set';

/** True when `text` may name a pool or container: 1-127 of letters, digits, `:._-`; not a UUID; not reserved. */
export function isLabel(text: string): boolean {
  return (
    text.length <= LABEL_LENGTH_MAX &&
    /^[\w:.-]+$/.test(text) &&
    !isUuid(text) &&
    text !== POOL_LABEL_NOT_SET &&
    text !== CONTAINER_LABEL_NOT_SET
  );
}

/** The label of a container until it is complete. */
export function incompleteLabel(uuid: Uuid): string {
  return `${INCOMPLETE_PREFIX}${uuid}`;
}

export function isIncompleteLabel(label: string): boolean {
  return label.startsWith(INCOMPLETE_PREFIX) && isUuid(label.slice(INCOMPLETE_PREFIX.length));
}
