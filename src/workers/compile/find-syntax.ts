/** Finds the syntax whose meaning depends on tsconfig.json. */
import type * as swc from '@swc/core';
import { valueAt } from '../../core/values/json';

export type Syntax =
  | 'jsx'
  | 'decorator'
  | 'field decorator'
  | 'parameter decorator'
  /** The initializer of a field reads a parameter property, as in `url = this.config.url`. */
  | 'dependent field'
  /** A decorated method has a parameter such as `@Query() page = 1` or `file: Express.Multer.File`. */
  | 'complex parameter';

type SyntaxNode = { readonly type?: string; readonly decorators?: readonly unknown[] };
type Parameter = swc.Param | swc.TsParameterProperty;

/** Skips most tags of doc comments, names of packages and mail addresses. A false match only costs time. */
const POSSIBLE_DECORATOR = /(?<!\* |[\w'"`])@[\p{L}_$(]/u;
const POSSIBLE_PARAMETER_PROPERTY = /\bconstructor\s*\([^{]*\b(?:private|protected|public|readonly)\s/;
const FIELDS = new Set(['ClassProperty', 'PrivateProperty', 'AutoAccessor']);

/** Loads SWC on demand, because most projects do not need it. */
export function loadSwc(): typeof swc {
  return require('@swc/core') as typeof swc;
}

/** Throws SyntaxError for an invalid `.tsx` or `.jsx` file. The errors of other files are left to their compiler. */
export function findSyntax(file: string, source: string): ReadonlySet<Syntax> {
  const found = new Set<Syntax>();
  const mayDepend = POSSIBLE_DECORATOR.test(source) || POSSIBLE_PARAMETER_PROPERTY.test(source);
  const needsParsing = /[jt]sx$/.test(file) || (/\.[cm]?ts$/.test(file) && mayDepend);
  const program = needsParsing ? parse(file, source) : undefined;
  if (program === undefined) return found;
  const nodes = listNodes(program);
  const values = new Set(nodes.flatMap(listValueNames));
  for (const node of nodes) {
    if (node.type?.startsWith('JSX')) found.add('jsx');
    if (isDecorated(node)) found.add('decorator');
    if (isDecorated(node) && FIELDS.has(node.type ?? '') && !(node as swc.ClassProperty).isStatic)
      found.add('field decorator');
    if (isClass(node) && hasDependentField(node as swc.Class)) found.add('dependent field');
    const parameters = listParameters(node);
    if (parameters.some(isDecorated)) found.add('parameter decorator');
    if ([node, ...parameters].some(isDecorated) && parameters.some((one) => isComplex(one, values)))
      found.add('complex parameter');
  }
  return found;
}

function parse(file: string, source: string): swc.Module | undefined {
  const tsx = file.endsWith('x');
  try {
    return loadSwc().parseSync(source, { syntax: 'typescript', tsx, decorators: true, target: 'esnext' });
  } catch (error) {
    if (!tsx) return undefined;
    const problem = String(error).split('Caused by:')[0]?.trim();
    throw new SyntaxError(`Cannot parse ${file}: ${problem}`, { cause: error });
  }
}

function listNodes(root: object, isSkipped?: (node: SyntaxNode) => boolean): SyntaxNode[] {
  const nodes = [root];
  // The loop also visits the nodes that it adds.
  for (const node of nodes) {
    if (isSkipped?.(node)) continue;
    for (const child of Object.values(node) as unknown[])
      if (typeof child === 'object' && child !== null) nodes.push(child);
  }
  return nodes;
}

function hasDependentField(node: swc.Class): boolean {
  const properties = listParameters(node).flatMap((parameter) => {
    if (parameter.type !== 'TsParameterProperty') return [];
    return valueAt(parameter.param, ['value']) ?? valueAt(parameter.param, ['left', 'value']);
  });
  const fields = node.body.filter(({ type }) => FIELDS.has(type));
  // A function reads the property only when it is called.
  return listNodes(fields, ({ type = '' }) => /Function|Method|[GS]etter/.test(type)).some(
    (one) =>
      valueAt(one, ['object', 'type']) === 'ThisExpression' &&
      properties.includes(valueAt(one, ['property', 'value'])),
  );
}

function isClass({ type }: SyntaxNode): boolean {
  return type === 'ClassDeclaration' || type === 'ClassExpression';
}

function isDecorated({ decorators }: SyntaxNode): boolean {
  return Boolean(decorators?.length);
}

/** Returns the parameters of a function, or of the constructor of a class. */
function listParameters(node: SyntaxNode): readonly Parameter[] {
  if (isClass(node))
    return (node as swc.Class).body.flatMap((member) => (member.type === 'Constructor' ? member.params : []));
  return (node as Partial<swc.Fn>).params ?? [];
}

/** Returns the names that `node` declares, if they can qualify a type and exist at run time. */
function listValueNames(node: SyntaxNode): string[] {
  const item = node as swc.ModuleItem;
  if (item.type === 'ImportDeclaration' && !item.typeOnly)
    return item.specifiers.flatMap((one) => ('isTypeOnly' in one && one.isTypeOnly ? [] : one.local.value));
  if (item.type === 'TsImportEqualsDeclaration') return [item.id.value];
  const isNamespace = item.type === 'TsEnumDeclaration' || item.type === 'TsModuleDeclaration';
  return isNamespace && !item.declare ? [item.id.value] : [];
}

function isComplex(parameter: Parameter, values: ReadonlySet<string>): boolean {
  const pattern = parameter.type === 'Parameter' ? parameter.pat : parameter.param;
  if (pattern.type !== 'Identifier' && pattern.type !== 'ObjectPattern') return isDecorated(parameter);
  const type = (pattern as swc.BindingIdentifier).typeAnnotation?.typeAnnotation;
  if (type?.type !== 'TsTypeReference' || type.typeName.type === 'Identifier') return false;
  let root = type.typeName.left;
  while (root.type !== 'Identifier') root = root.left;
  return !values.has(root.value) && !(root.value in globalThis);
}
