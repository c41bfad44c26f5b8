// Parsers for command-line values. Command definitions import these instead of the package's index, which would put the whole control API
// and its protobuf code into the chunk that `--help` loads.
export { quoteText } from './fault.js';
export { parseMemberStates } from './member_state.js';
export { RankSet } from './rank_set.js';
export { KeyValueError, parseKeys, parseKeyValues } from './text/key_value.js';
export { parseSize, sizeComplaint } from './text/size.js';
export { METRICS_PORT_DEFAULT } from './metrics_port.js';
export { unsigned } from './text/unsigned.js';
