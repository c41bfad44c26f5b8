/** The bytecode that a function runs between two checks whether it is hot. V8's default is 67,584. */
const INTERRUPT_BUDGET_BYTES = 16_000;

/**
 * For programs on the data path, not for libraries. Node.js 20 optimizes a typical function after thousands of calls, and runs it several
 * times slower until then. Later versions decide by other rules, and lack this flag. Node.js does not document it; it is used
 * because it was measured to gain 8 to 21 %.
 *
 * Call it when the program has started: V8 rejects all cached bytecode, also that of Node.js itself, once a flag has changed.
 */
export function optimizeSooner(): void {
  if (!process.versions.node.startsWith('20.')) return;
  // An import would load the module into every command.
  process.getBuiltinModule('node:v8').setFlagsFromString(`--interrupt-budget=${INTERRUPT_BUDGET_BYTES}`);
}
