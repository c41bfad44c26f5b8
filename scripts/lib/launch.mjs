// @ts-check
import { keepDebuggerClosed } from './no_debugger.mjs';
import { sayNotBuilt } from './not_built.mjs';

/**
 * Runs the bundle of an app. Source maps slow down the start, so they are loaded on request only.
 * @param {string} binUrl `import.meta.url` of the program in the app's `bin` directory
 * @returns {Promise<void>}
 */
export async function launch(binUrl) {
  if (process.env['DAOS_DEBUG_STACK'] === '1') process.setSourceMapsEnabled(true);
  keepDebuggerClosed();
  await import(new URL('../dist/bundle/index.js', binUrl).href).catch(sayNotBuilt);
}
