/**
 * Corrects the decorator metadata of imported types. SWC sees one file, so it treats each of them as a class. An
 * enum would get the wrong type, and a bundler would refuse the import of an interface.
 */
import type { ImportDeclaration } from '@swc/core';
import { loadSwc } from './find-syntax';

/** SWC's expression for a type such as `Order` or `Shop.Order`. */
const TYPE_REFERENCE = /(?:typeof \S+ === "undefined" (?:\|\| )?)+\? Object : ([\p{ID_Continue}$.]+)/gu;
const IMPORT = /^(?:.*\*\/ )?import .* from (['"])(.*)\1;/gm;

/** Returns the constructor that `tsc` emits for a class, an enum or another type. */
const HELPER = `
function _cadre_type(value) {
  if (typeof value === "function") return value;
  const members = Object.values(value ?? {});
  if (members.length === 0) return Object;
  if (members.every((member) => typeof member === "string")) return String;
  const isNumeric = (member) => typeof (typeof member === "string" ? value[member] : member) === "number";
  return members.every(isNumeric) ? Number : Object;
}
`;

/** Reads imported types from their module's namespace, in which a name may be missing. Keeps all line numbers. */
export function resolveImportedTypes(code: string): string {
  const { body } = loadSwc().parseSync(code, { syntax: 'typescript', target: 'esnext' });
  const imports = new Map(body.filter((item) => item.type === 'ImportDeclaration').flatMap(listBindings));
  const namespaces = new Map<string, string>();
  const resolved = code.replace(TYPE_REFERENCE, (reference, type: string) => {
    const [local = '', ...members] = type.split('.');
    const binding = imports.get(local);
    if (binding === undefined) return reference;
    const namespace = namespaces.getOrInsertComputed(binding.from, () => `_cadre_module${namespaces.size}`);
    return `_cadre_type(${namespace}.${[...binding.path, ...members].join('?.')})`;
  });
  if (namespaces.size === 0) return code;
  // Each namespace follows the original import, so that modules still load in the same order.
  const withImports = resolved.replace(IMPORT, (statement, _quote, from: string) => {
    const namespace = namespaces.get(from);
    namespaces.delete(from);
    return namespace ? `${statement} import * as ${namespace} from ${JSON.stringify(from)};` : statement;
  });
  return namespaces.size === 0 ? withImports + HELPER : code;
}

interface Binding {
  readonly from: string;
  /** The exported name. Empty for the whole module. */
  readonly path: readonly string[];
}

function listBindings({ specifiers, source: { value: from } }: ImportDeclaration): [string, Binding][] {
  return specifiers.map((specifier) => {
    const local = specifier.local.value;
    if (specifier.type === 'ImportSpecifier')
      return [local, { from, path: [specifier.imported?.value ?? local] }];
    return [local, { from, path: specifier.type === 'ImportDefaultSpecifier' ? ['default'] : [] }];
  });
}
