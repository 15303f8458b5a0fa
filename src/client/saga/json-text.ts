import {
  type Alias,
  type Document,
  LineCounter,
  type Node,
  type ParsedNode,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  parseDocument,
  visit,
} from 'yaml';
import { isDeeperThan } from '../../core/values/json';
import { PLAN_MAXIMUM_BYTES } from '../../core/task/plan';

/** Path of a field in a value, such as `['steps', 2, 'agent']`. */
export type Path = readonly (string | number)[];

/** Position in a text. Lines and columns count from 1. */
export interface Place {
  readonly line: number;
  readonly column: number;
}

export const START: Place = { line: 1, column: 1 };

/**
 * Maximum size of a text after its aliases are replaced, measured with `expandedSize`. It is twice the
 * maximum size of a plan, because the file of a saga has more fields.
 */
const EXPANDED_MAXIMUM = 2 * PLAN_MAXIMUM_BYTES;
const DEPTH_MAXIMUM = 100;

/** A syntax error at a position of the text. */
export interface Malformed {
  readonly offset: number;
  readonly message: string;
}

/** A text in YAML or JSON whose value must be valid JSON. */
export class JsonText {
  readonly document: Document.Parsed;
  private readonly lines = new LineCounter();
  private readonly targets: AliasTargets;

  constructor(text: string) {
    // JSON has no tags, so turn them off. The schema stays the same even if a directive in the text asks for
    // YAML 1.1.
    this.document = parseDocument(text, {
      lineCounter: this.lines,
      prettyErrors: false,
      schema: 'core',
      resolveKnownTags: false,
      // This check of the parser takes quadratic time. `notJson` finds duplicate keys instead.
      uniqueKeys: false,
      logLevel: 'error',
    });
    this.targets = aliasTargets(this.document);
  }

  /** Returns the errors of the parser. If there are none, returns the parts that JSON does not allow. */
  malformed(): readonly Malformed[] {
    const { errors, warnings } = this.document;
    return [
      ...[...errors, ...warnings].map(({ code, message, pos }) => ({
        offset: pos[0],
        message: MESSAGES[code] ?? message,
      })),
      ...(errors.length > 0 ? [] : notJson(this.document, this.targets)),
    ];
  }

  /** Returns the value of a text without {@link malformed} parts, or the reason why the text is rejected. */
  value(): { value?: unknown; problem?: string } {
    return valueOf(this.document, this.targets);
  }

  placeAt(offset: number): Place {
    const { line, col } = this.lines.linePos(offset);
    return line < 1 ? START : { line, column: col };
  }

  /**
   * Returns the position of the field `path`. If the field is missing, returns the position of the part that
   * would contain it.
   */
  placeOf(path: Path): Place {
    return this.placeAt(offsetOf(this.document, this.targets, path));
  }
}

/** Space characters other than the common one. Word processors and web pages insert them. */
const OTHER_SPACE = '[\\u00a0\\u2000-\\u200b\\u202f\\u205f\\u3000\\ufeff]';
/** Matches a line with such a space in its indentation or after its first field. */
export const OTHER_SPACE_IN_LAYOUT = new RegExp(`^[ -]*(?:[\\w$.-]+:)?${OTHER_SPACE}`);
const OTHER_SPACE_AFTER_FIELD = new RegExp(`^[\\w$.-]+:${OTHER_SPACE}`);
export const INDENTING_TAB = /^ *\t(?=\s*[^\s#{}[\],])/;
export const TAB = 'expected spaces, got a tab';
export const NO_COMMON_SPACE =
  'expected a common space, got another one, such as a no-break space: type it again here';

/** Clearer texts for messages of the parser. */
const MESSAGES: Readonly<Record<string, string>> = {
  MULTIPLE_DOCS: 'expected one document, and here begins another: give each saga a file of its own',
  TAB_AS_INDENT: TAB,
  RESOURCE_EXHAUSTION: 'lists and objects hold each other too deep',
};

/** The node that each alias refers to: the last one with its anchor before the alias. */
type AliasTargets = ReadonlyMap<Alias, Node>;

/** Resolves all aliases in one pass. `Alias.resolve` would visit the whole document for each alias. */
function aliasTargets(document: Document): AliasTargets {
  const anchors = new Map<string, Node>();
  const targets = new Map<Alias, Node>();
  visit(document, {
    Alias(_key, alias) {
      const target = anchors.get(alias.source);
      if (target !== undefined) targets.set(alias, target);
    },
    Value(_key, node) {
      if (node.anchor !== undefined) anchors.set(node.anchor, node);
    },
  });
  return targets;
}

/** Returns the parts of a YAML document that JSON does not allow. */
function notJson(document: Document, targets: AliasTargets): Malformed[] {
  const found: Malformed[] = [];
  const add = (node: Node | null, message: string): void => {
    found.push({ offset: node?.range?.[0] ?? 0, message });
  };
  visit(document, {
    Alias(_key, alias, above) {
      const target = targets.get(alias);
      if (target === undefined) add(alias, `there is no anchor &${alias.source} before it`);
      else if (above.includes(target)) add(alias, `*${alias.source} stands within what it stands for`);
    },
    Map(_key, { items }) {
      const names = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        if (names.has(key.value)) add(key, 'this field is there already: expected each once');
        names.add(key.value);
      }
    },
    Pair(_key, { key }) {
      if (isScalar(key) && typeof key.value === 'string') return;
      add(isNode(key) ? key : null, 'expected a text as the name of a field: put it into quotes');
    },
    Scalar(place, node) {
      const { value, source = '', type } = node;
      // In the value of a field, a colon with such a space may be normal text.
      const odd = place === 'key' ? OTHER_SPACE_IN_LAYOUT : OTHER_SPACE_AFTER_FIELD;
      if (type === 'PLAIN' && place !== 'value' && odd.test(source)) add(node, NO_COMMON_SPACE);
      if (typeof value !== 'number') return;
      if (!Number.isFinite(value)) add(node, `${source} is no number that JSON has`);
      else if (/^[-+]?\d+$/.test(source) && String(value) !== digitsOf(source)) {
        add(node, `${source} has more digits than a number can hold: put it into quotes`);
      }
    },
  });
  return found;
}

/** Returns a whole number in the notation of JSON. */
function digitsOf(source: string): string {
  return source.replace(/^\+/, '').replace(/^(-?)0+(?=\d)/, '$1');
}

function valueOf(document: Document.Parsed, targets: AliasTargets): { value?: unknown; problem?: string } {
  const { contents } = document;
  if (contents === null || (isScalar(contents) && contents.value === null)) {
    return { problem: 'expected a saga with `name` and `steps`, got an empty file' };
  }
  if (targets.size > 0 && expandedSize(contents, targets) > EXPANDED_MAXIMUM) {
    return { problem: 'aliases stand for too much: write out what they stand for' };
  }
  const value = toJson(contents, targets);
  if (!isDeeperThan(value, DEPTH_MAXIMUM)) return { value };
  return { problem: `expected at most ${DEPTH_MAXIMUM} levels of lists and objects` };
}

/**
 * Returns the number of values in `root` plus the number of characters in its texts, with all aliases
 * replaced. The JSON is always larger. Visits each node only once, even if aliases refer to other aliases.
 */
function expandedSize(root: Node, targets: AliasTargets): number {
  const sizes = new Map<unknown, number>();
  const measure = (node: unknown): number => {
    if (isAlias(node)) return sizes.get(targets.get(node)) ?? 0;
    if (isPair(node)) return measure(node.value);
    let size = isScalar(node) && typeof node.value === 'string' ? node.value.length + 1 : 1;
    if (isCollection(node)) for (const item of node.items) size += measure(item);
    sizes.set(node, size);
    return size;
  };
  return measure(root);
}

/** Returns the value of `node`, which {@link notJson} must have accepted. */
function toJson(node: unknown, targets: AliasTargets): unknown {
  if (isAlias(node)) return toJson(targets.get(node), targets);
  if (isSeq(node)) return node.items.map((item) => toJson(item, targets));
  if (!isMap(node)) return isScalar(node) ? node.value : null;
  return Object.fromEntries(
    node.items.map(({ key, value }) => [String(isScalar(key) ? key.value : key), toJson(value, targets)]),
  );
}

/**
 * Returns the position of `path` in the text. A field starts at its name, and a list item at its first
 * character. If `path` is missing, returns the position of the part that would contain it.
 */
function offsetOf(document: Document.Parsed, targets: AliasTargets, path: Path): number {
  let node: unknown = document.contents;
  let offset = document.contents?.range?.[0] ?? 0;
  for (const part of path) {
    const collection = isAlias(node) ? targets.get(node) : node;
    if (isMap<ParsedNode, ParsedNode | null>(collection)) {
      const pair = collection.items.find(({ key }) => isScalar(key) && key.value === part);
      if (!isPair(pair)) break;
      offset = pair.key.range[0];
      node = pair.value;
    } else if (isSeq<ParsedNode>(collection)) {
      const item = collection.items[Number(part)];
      if (item === undefined) break;
      offset = item.range[0];
      node = item;
    } else break;
  }
  return offset;
}
