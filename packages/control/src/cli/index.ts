export {
  InterruptedError,
  UsageError,
  VerbFailure,
  type CliArgument,
  type CliGroup,
  type CliOption,
  type CliOutput,
  type CliProgram,
  type CliVerb,
  type VerbContext,
  type VerbResult,
} from './definition.js';
export {
  COLLECT_LOG_COMMON_OPTIONS,
  COLLECT_LOG_OPTIONS,
  collectLogChoice,
  collectLogProgress,
  type CollectLogChoice,
} from './collect_log.js';
export { closestWord } from './closest.js';
export { completionVerb } from './completion.js';
export { CONFIG_GENERATE_OPTIONS, generateConfig } from './config_generate.js';
export { DUMP_TOPOLOGY_VERB } from './dump_topology.js';
export { jsonText } from './json_text.js';
export { manpageVerb } from './manpage.js';
export { OUTPUT_OPTION, printOrSave } from './output_file.js';
export { QUERY_TARGETS_OPTIONS } from './query_targets.js';
export { ALLOW_PROXY_OPTION } from './option_notices.js';
export { unsupportedVerb, /** @deprecated */ unsupportedVerb as later } from './unsupported_verb.js';
export { parseCommandLine, type ParsedCommand } from './parser.js';
export { requireConsent } from './consent.js';
export { runCli, runCliProcess, type CliStreams } from './run.js';
