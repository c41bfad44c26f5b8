/** For the programs of a fresh checkout: a rejection handler that says what to do instead of which module is missing. */
export function sayNotBuilt(error) {
  if (error.code !== 'ERR_MODULE_NOT_FOUND' || !error.message.includes('/dist/')) throw error;
  process.stderr.write('ERROR: this checkout is not built yet: run "npm start" (or "npm run build") in it first\n');
  process.exitCode = 1;
}
