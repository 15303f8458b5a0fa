/** Compiles decorators and JSX with SWC, in the same way for workers and for built functions. */
import type { ReactConfig } from '@swc/core';
import { type Syntax, loadSwc } from './find-syntax';
import { resolveImportedTypes } from './imported-types';
import type { CompilerOptions, Tsconfig } from './tsconfig';

export interface CompiledSource {
  /** JavaScript with the imports and exports of the source. */
  readonly code: string;
  /** The source map, as JSON. */
  readonly map: string;
}

const TARGET_WITHOUT_FIELDS = /^es(?:[356]|201\d|202[01])$/i;

/** Returns false for standard decorators, which cannot decorate a parameter. */
export function usesLegacyDecorators(
  syntax: ReadonlySet<Syntax>,
  { options, isComplete }: Tsconfig,
): boolean {
  // Workers have always assumed legacy decorators, and an image may lack the project's tsconfig.json.
  return syntax.has('parameter decorator') || (options.experimentalDecorators ?? !isComplete);
}

/** Returns false if the constructor assigns the fields, after its parameter properties. */
export function definesFields({ options }: Tsconfig): boolean {
  return options.useDefineForClassFields ?? !TARGET_WITHOUT_FIELDS.test(options.target ?? '');
}

export function compileSource(
  file: string,
  source: string,
  syntax: ReadonlySet<Syntax>,
  tsconfig: Tsconfig,
): CompiledSource {
  const { options, isComplete } = tsconfig;
  const isLegacy = usesLegacyDecorators(syntax, tsconfig);
  const decoratorMetadata = isLegacy && (options.emitDecoratorMetadata ?? !isComplete);
  const { code, map = '' } = loadSwc().transformSync(source, {
    filename: file,
    swcrc: false,
    configFile: false,
    sourceMaps: true,
    inputSourceMap: false,
    inlineSourcesContent: false,
    isModule: 'unknown',
    jsc: {
      target: 'es2022',
      parser: { syntax: 'typescript', tsx: syntax.has('jsx'), decorators: true },
      keepClassNames: true,
      experimental: { keepImportAttributes: true },
      transform: {
        ...(isLegacy ? { legacyDecorator: true, decoratorMetadata } : { decoratorVersion: '2023-11' }),
        useDefineForClassFields: definesFields(tsconfig),
        verbatimModuleSyntax: options.verbatimModuleSyntax ?? false,
        react: { ...selectJsxRuntime(options), throwIfNamespace: false },
      },
    },
  });
  return { code: decoratorMetadata ? resolveImportedTypes(code) : code, map };
}

function selectJsxRuntime(options: CompilerOptions): ReactConfig {
  // `preserve` leaves JSX to a framework such as Next.js, which uses the automatic runtime.
  if (options.jsx?.toLowerCase() !== 'react')
    return { runtime: 'automatic', importSource: options.jsxImportSource ?? 'react' };
  return {
    runtime: 'classic',
    pragma: options.jsxFactory ?? 'React.createElement',
    pragmaFrag: options.jsxFragmentFactory ?? 'React.Fragment',
  };
}
