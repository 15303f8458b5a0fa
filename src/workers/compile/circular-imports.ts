/**
 * Makes circular imports work with decorator metadata, as between two entities of TypeORM. The metadata reads a
 * class before its module has finished loading, and jiti would cache that `undefined` for all later reads.
 */
import { types } from 'node:util';

type Require = (...args: unknown[]) => unknown;

const MODULE = 'cadre:circular-imports';
const STRICT = '"use strict";';

/** The virtual modules that the code of {@link allowCircularImports} needs. */
export const CIRCULAR_IMPORT_MODULES: Readonly<Record<string, unknown>> = { [MODULE]: { wrapLoaders } };

/** Adds a statement to a module that jiti has compiled. Its functions and line numbers stay the same. */
export function allowCircularImports(code: string): string {
  if (!code.startsWith(STRICT)) return code;
  const statement = `[require, jitiImport] = require("${MODULE}").wrapLoaders(require, jitiImport);`;
  return STRICT + statement + code.slice(STRICT.length);
}

function wrapLoaders(load: Require, loadAsync: Require): Require[] {
  return [
    Object.assign((...args: unknown[]) => exposeLateExports(load(...args)), load),
    async (...args) => exposeLateExports(await loadAsync(...args)),
  ];
}

function exposeLateExports(loaded: unknown): unknown {
  const exported = loaded as Record<PropertyKey, unknown>;
  if (!types.isProxy(loaded) || !Object.hasOwn(exported, '__esModule')) return loaded;
  const readUncached = (name: PropertyKey): unknown => {
    const property = Object.getOwnPropertyDescriptor(exported, name);
    return property?.get ? property.get.call(exported) : property?.value;
  };
  // jiti replaces a missing default export with the module itself.
  const lacksDefault = readUncached('default') === undefined;
  return new Proxy(exported, {
    get(_target, name) {
      if (name === 'default' && lacksDefault) return readUncached(name) ?? exported[name];
      return exported[name] === undefined ? readUncached(name) : exported[name];
    },
  });
}
