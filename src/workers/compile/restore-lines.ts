/** Keeps the line numbers of stack traces right in a file that SWC has compiled. Workers do not read source maps. */
import { SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';

interface Position {
  readonly line: number;
  readonly column: number;
}

interface BabelNode {
  readonly type: string;
  loc?: { readonly start: Position; readonly end: Position } | undefined;
}

interface Babel {
  readonly types: { traverseFast(root: BabelNode, visit: (node: BabelNode) => void): void };
}

/** The nodes that appear in stack traces. */
const LOCATED =
  /^(?:(?:Expression|Return|Throw|If|For\w*|While|Switch)Statement|VariableDeclaration|(?:Call|New)Expression)$/;

/** Returns a Babel plugin that gives nodes their positions from `map`. jiti then prints them on those lines. */
export function restoreLines(map: string): (babel: Babel) => object {
  return ({ types }) => ({
    pre({ ast }: { readonly ast: BabelNode }) {
      const sourceMap = new SourceMap(JSON.parse(map) as SourceMapPayload);
      types.traverseFast(ast, (node) => {
        const start =
          node.loc && LOCATED.test(node.type) ? findOriginal(sourceMap, node.loc.start) : undefined;
        node.loc = start && { start, end: start };
      });
    },
  });
}

function findOriginal(sourceMap: SourceMap, { line, column }: Position): Position | undefined {
  const entry: Partial<SourceMapping> = sourceMap.findEntry(line - 1, column);
  if (entry.generatedLine !== line - 1 || entry.originalLine === undefined) return undefined;
  return { line: entry.originalLine + 1, column: entry.originalColumn ?? 0 };
}
