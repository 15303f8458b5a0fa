/**
 * Speeds up the bundle that has only Cadre's workflows. In the sandbox, each read of a global variable calls Node's native
 * code, which takes longer than most functions of the engine. Local constants avoid that.
 */

/** The sandbox never replaces these objects. It replaces others, such as `Date`, and a project's workflows may replace any. */
const BUILT_INS = ['Array', 'JSON', 'Map', 'Math', 'Number', 'Object', 'Promise', 'Set', 'String', 'Symbol'];
/** The first statement of the function that contains all modules. */
const MODULES = 'var __webpack_modules__ =';

/** Adds no line, so the source map stays valid. */
export function withLocalBuiltIns(bundle: string): string {
  return bundle.replace(MODULES, `const { ${BUILT_INS.join(', ')} } = globalThis; ${MODULES}`);
}
