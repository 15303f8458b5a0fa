/** Jest can require ES modules only if Node has a flag. Cadre depends on such modules. */
export const JEST_FLAG = '--experimental-vm-modules';
export const JEST_NPMRC_LINE = `node-options=${JEST_FLAG}`;

/** Jest defines this name in each module. */
declare const jest: unknown;

/** Returns an error that names the flag if Jest has failed for lack of it, and otherwise `error`. */
export function explainJestFailure(error: unknown): unknown {
  const { code } = (error ?? {}) as { code?: unknown };
  if (typeof jest === 'undefined' || code !== 'ERR_REQUIRE_ESM') return error;
  if ('SourceTextModule' in process.getBuiltinModule('node:vm')) return error;
  return new Error(
    `Jest cannot load the ES modules that Cadre depends on. Add the line ${JEST_NPMRC_LINE} to the .npmrc of your project, and start Jest with npx or npm test. If you start it in another way, set NODE_OPTIONS=${JEST_FLAG}`,
  );
}
