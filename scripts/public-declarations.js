/**
 * Lists the public API of a built package: the exports of each entry point, then every declaration that they use.
 * The text has no paths, comments or private members, so it stays the same if a declaration moves to another file.
 */
const { existsSync, readFileSync } = require('node:fs');
const { dirname, join, resolve } = require('node:path');
const { parseSync, printSync } = require('@swc/core');

/**
 * @typedef {Record<string, any>} Node A node of SWC's syntax tree.
 * @typedef {{ from: string, name: string, typeOnly?: boolean }} Link A name in another module. `*` is the whole module.
 * @typedef {{ name: string, file: string, nodes: Node[], label: string, isExported?: boolean, uses?: Set<Declaration> }} Declaration
 * @typedef {{ declarations: Map<string, Declaration>, imports: Map<string, Link>, exports: Map<string, Link>, stars: Link[] }} Module
 */

const HEADER = '// The public API. `npm run api-report` writes this file.';
/** The field of each kind of node that can name a declaration. */
const REFERENCES = {
  ClassDeclaration: 'superClass',
  TsExpressionWithTypeArguments: 'expression',
  TsTypeQuery: 'exprName',
  TsTypeReference: 'typeName',
};

/**
 * @param {string} root The folder of package.json.
 * @returns {string}
 */
function publicDeclarations(root) {
  const { api, sections } = readApi(root);
  const declarations = api.print();
  const lists = sections.map(({ title, exported }) =>
    [`// Entry point ${title}`, ...exported.map(formatExport)].join('\n'),
  );
  return `${[HEADER, ...lists, '// Declarations', ...declarations].join('\n\n')}\n`;
}

/** Returns the declarations that the package uses, and the exports of each entry point. */
function readApi(root) {
  const { name, exports: entries } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const api = new Api();
  const sections = Object.entries(entries).map(([path, { types }]) => ({
    title: name + path.slice(1),
    exported: types === undefined ? [] : api.addEntry(resolve(root, types)),
  }));
  return { api, sections };
}

function formatExport({ name, target, typeOnly }) {
  const isType = typeOnly || target.nodes?.every(({ type }) => /^Ts(Interface|TypeAlias)/.test(type));
  return `export ${isType ? 'type ' : ''}${name}${target.label === name ? '' : ` = ${target.label}`}`;
}

class Api {
  /** @type {Map<string, Module>} */
  modules = new Map();
  /** @type {Set<Declaration>} */
  used = new Set();
  /** Identifiers in the used declarations, with what they name. */
  references = [];

  /** Adds the exports of an entry point, and returns them. */
  addEntry(file) {
    return [...new Set(this.exportedNames(file))].sort(compare).map((name) => {
      const { target, typeOnly } = this.findExport(file, name);
      target.isExported = true;
      this.use(target);
      return { name, target, typeOnly };
    });
  }

  /** Returns the used declarations as text, by name. Equal names get `_2` and so on, the exported ones first. */
  print() {
    const sorted = this.printEach().sort(
      ([a, aText], [b, bText]) =>
        compare(a.name, b.name) || compare(!a.isExported, !b.isExported) || compare(aText, bText),
    );
    const counts = new Map();
    for (const [declaration] of sorted) {
      const { name } = declaration;
      counts.set(name, (counts.get(name) ?? 0) + 1);
      if (counts.get(name) > 1) declaration.label = `${name}_${counts.get(name)}`;
    }
    const texts = new Map(this.printEach());
    return sorted.map(([declaration]) => texts.get(declaration));
  }

  printEach() {
    for (const { identifier, target } of this.references) identifier.value = target.label;
    return [...this.used].map((declaration) => [declaration, declaration.nodes.map(printNode).join('\n')]);
  }

  /** @returns {Module} */
  module(file) {
    if (!this.modules.has(file)) this.modules.set(file, readModule(file));
    return this.modules.get(file);
  }

  exportedNames(file) {
    const { exports, stars } = this.module(file);
    return [...exports.keys(), ...stars.flatMap(({ from }) => this.exportedNames(from))];
  }

  findExport(file, name) {
    const { exports, stars } = this.module(file);
    const link = exports.get(name) ?? stars.find(({ from }) => this.exportedNames(from).includes(name));
    if (link === undefined) throw new Error(`${file} does not export ${name}. Run npm run build.`);
    const found = link.from === file ? this.findLocal(file, link.name) : this.follow({ name, ...link });
    return { target: found.target, typeOnly: link.typeOnly || found.typeOnly };
  }

  /** Returns undefined for a global name. */
  findLocal(file, name) {
    const { declarations, imports } = this.module(file);
    if (declarations.has(name)) return { target: declarations.get(name) };
    if (!imports.has(name)) return undefined;
    const link = imports.get(name);
    const { target, typeOnly } = this.follow(link);
    return { target, typeOnly: link.typeOnly || typeOnly };
  }

  /** @param {Link} link */
  follow({ from, name }) {
    if (!from.endsWith('.d.ts'))
      return { target: { label: `import("${from}")${name === '*' ? '' : `.${name}`}` } };
    if (name === '*')
      throw new Error(`A public type uses ${from} as a whole module. Import its types by name.`);
    return this.findExport(from, name);
  }

  use(declaration) {
    if (declaration.nodes === undefined || this.used.has(declaration)) return;
    this.used.add(declaration);
    for (const node of declaration.nodes) {
      this.references.push({ identifier: identifierOf(node), target: declaration });
      this.visit(node, declaration, []);
    }
  }

  /** Finds the references in `node`. `parameters` are the type parameters in scope, which hide declarations. */
  visit(node, declaration, parameters) {
    const { file } = declaration;
    if (node.type === 'ClassDeclaration') node.body = node.body.filter(isPublic);
    const inScope = [...parameters, ...typeParametersOf(node)];
    const reference =
      node.type === 'TsImportType'
        ? this.replaceImportType(node, file)
        : this.readReference(node, file, inScope);
    if (reference !== undefined) {
      this.references.push(reference);
      (declaration.uses ??= new Set()).add(reference.target);
      this.use(reference.target);
    }
    for (const child of childrenOf(node)) this.visit(child, declaration, inScope);
  }

  /** Returns the identifier by which `node` names a declaration, and that declaration. */
  readReference(node, file, parameters) {
    const name = node.computed ? node.key : (node[REFERENCES[node.type]] ?? computedKey(node));
    const identifier = firstIdentifier(name);
    if (identifier === undefined || parameters.includes(identifier.value)) return undefined;
    const link = this.module(file).imports.get(identifier.value);
    if (link?.name === '*' && name.left === identifier) {
      // `namespace.Name` becomes `Name`.
      replace(name, { ...name.right, ctxt: 0, optional: false });
      return { identifier: name, target: this.follow({ from: link.from, name: name.value }).target };
    }
    const found = this.findLocal(file, identifier.value);
    return found && { identifier, target: found.target };
  }

  /** Turns `import("./file").Name` into an ordinary reference, and returns it like {@link readReference}. */
  replaceImportType(node, file) {
    const { span, argument, qualifier, typeArguments } = node;
    const typeName = qualifier ?? { type: 'Identifier', span, ctxt: 0, value: '*', optional: false };
    replace(node, { type: 'TsTypeReference', span, typeName, typeParams: typeArguments });
    const identifier = firstIdentifier(typeName);
    return {
      identifier,
      target: this.follow({ from: locate(file, argument.value), name: identifier.value }).target,
    };
  }
}

/** @returns {Module} */
function readModule(file) {
  const module = { declarations: new Map(), imports: new Map(), exports: new Map(), stars: [] };
  for (const item of parseSync(readFileSync(file, 'utf8'), { syntax: 'typescript', dts: true }).body) {
    const from = item.source ? locate(file, item.source.value) : file;
    if (item.type === 'ImportDeclaration') {
      for (const { type, local, imported = local, isTypeOnly } of item.specifiers) {
        const name = { ImportNamespaceSpecifier: '*', ImportDefaultSpecifier: 'default' }[type];
        const typeOnly = item.typeOnly || isTypeOnly;
        module.imports.set(local.value, { from, name: name ?? (imported ?? local).value, typeOnly });
      }
    } else if (item.type === 'ExportNamedDeclaration') {
      for (const { orig, exported, isTypeOnly } of item.specifiers)
        module.exports.set((exported ?? orig).value, {
          from,
          name: orig.value,
          typeOnly: item.typeOnly || isTypeOnly,
        });
    } else if (item.type === 'ExportAllDeclaration') {
      module.stars.push({ from, typeOnly: item.typeOnly });
    } else {
      addDeclaration(module, file, item);
    }
  }
  return module;
}

function addDeclaration({ declarations, exports }, file, item) {
  const isExported = item.type === 'ExportDeclaration';
  const node = isExported ? item.declaration : item;
  // One statement can declare several constants.
  const nodes = node.declarations?.map((one) => ({ ...node, declarations: [one] })) ?? [node];
  for (const one of nodes) {
    const name = identifierOf(one)?.value;
    if (name === undefined)
      throw new Error(`${file}: the report cannot read a statement of the kind ${one.type}.`);
    if (!declarations.has(name)) declarations.set(name, { name, file, nodes: [], label: name });
    declarations.get(name).nodes.push({ ...one, declare: false });
    if (isExported) exports.set(name, { from: file, name });
  }
}

/** Returns the declaration file of a relative import, and the unchanged name of a package. */
function locate(file, specifier) {
  if (!specifier.startsWith('.')) return specifier;
  const base = resolve(dirname(file), specifier.replace(/\.js$/, ''));
  return existsSync(`${base}.d.ts`) ? `${base}.d.ts` : join(base, 'index.d.ts');
}

function replace(node, other) {
  for (const field of Object.keys(node)) delete node[field];
  Object.assign(node, other);
}

function identifierOf(node) {
  return node.identifier ?? node.id ?? node.declarations?.[0].id;
}

function computedKey(node) {
  return node.type === 'Computed' ? node.expression : undefined;
}

/** Returns `a` for `a.b.c`. */
function firstIdentifier(name) {
  if (name?.type === 'Identifier') return name;
  const left = name?.left ?? name?.object;
  return left === undefined ? undefined : firstIdentifier(left);
}

/** A private constructor stays, because it forbids `new`. */
function isPublic({ type, accessibility }) {
  return type === 'Constructor' || (accessibility !== 'private' && !type.startsWith('Private'));
}

function typeParametersOf(node) {
  const declared = [node.typeParams, node.typeParameters].flatMap((list) => list?.parameters ?? []);
  if (node.type === 'TsMappedType') declared.push(node.typeParam);
  if (node.type === 'TsConditionalType') declared.push(...inferredIn(node.extendsType));
  return declared.map(({ name }) => name.value);
}

function inferredIn(node) {
  return node.type === 'TsInferType' ? [node.typeParam] : childrenOf(node).flatMap(inferredIn);
}

function childrenOf(node) {
  return Object.entries(node)
    .flatMap(([field, value]) => (field === 'span' ? [] : value))
    .filter((value) => typeof value === 'object' && value !== null);
}

/** Prints a declaration. Unions are sorted, because the compiler orders inferred members by their place in the program. */
function printNode(node) {
  sortUnions(node);
  return printSync({ type: 'Module', span: node.span, body: [node], interpreter: null }).code.trim();
}

function sortUnions(node) {
  for (const child of childrenOf(node)) sortUnions(child);
  if (node.type === 'StringLiteral') node.raw = JSON.stringify(node.value);
  if (node.type !== 'TsUnionType') return;
  const keyOf = (member) =>
    JSON.stringify(member, (field, value) => (/^(span|ctxt)$/.test(field) ? undefined : value));
  node.types = node.types
    .map((member) => [keyOf(member), member])
    .sort(([a], [b]) => compare(a, b))
    .map(([, member]) => member);
}

function compare(a, b) {
  return a < b ? -1 : Number(a > b);
}

module.exports = { publicDeclarations, readApi };
