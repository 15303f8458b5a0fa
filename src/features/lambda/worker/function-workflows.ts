/** The workflow code of a function, and the converters that its worker needs outside the sandbox. */
import { readFile } from 'node:fs/promises';
import { BUILT_CONVERTERS } from '../../../client/extensions/load-converter';
import { CadreError, isCadreError } from '../../../core/errors/failures';
import type { TemporalExtensions } from '../../../storage/temporal-extensions';
import { bundledModules, changesBundle } from '../../../workers/extensions/bundle-extensions';
import { bundleOwnWorkflows } from '../../../workers/bundle/own-workflows';
import { workflowBundle } from '../../../workers/bundle/workflow-bundle';

export interface FunctionWorkflows {
  readonly code: string;
  /** Code for the function's entry module that registers the converters. Empty if there are none. */
  readonly converters: string;
}

/** Throws ConfigInvalid if the workflows cannot be bundled. */
export async function functionWorkflows(
  path: string | undefined,
  extensions: TemporalExtensions = {},
): Promise<FunctionWorkflows> {
  if (path === undefined && !changesBundle(extensions))
    return { code: await readFile(await workflowBundle(), 'utf8'), converters: '' };
  try {
    return {
      code: (await bundleOwnWorkflows(path, extensions)).code,
      converters: convertersCode(extensions),
    };
  } catch (cause) {
    if (isCadreError(cause)) throw cause;
    const what = path ?? 'the converters and interceptors of workflows';
    throw new CadreError('ConfigInvalid', `Cannot bundle ${what}: its errors are above`, { cause });
  }
}

function convertersCode(extensions: TemporalExtensions): string {
  const modules = bundledModules(extensions);
  const names = (['payloadConverter', 'failureConverter'] as const).filter((name) => modules[`${name}Path`]);
  if (names.length === 0) return '';
  const imports = names.map((name) => `import { ${name} } from ${JSON.stringify(modules[`${name}Path`])};`);
  return `${imports.join('')} globalThis[Symbol.for('${BUILT_CONVERTERS}')] = { ${names.join()} };`;
}
