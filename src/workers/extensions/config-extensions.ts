import { CONVERTER_MODULES } from '../../client/extensions/load-converter';
import { CadreError } from '../../core/errors/failures';
import { builtFunction } from '../../util/built-function';
import { type TemporalExtensions, extensionsIn } from '../../storage/temporal-extensions';
import { requireModule } from '../compile/load-module';

/**
 * Validates the extensions of a configuration, and loads its converters. `find` returns the file of a module.
 * Throws ConfigInvalid.
 */
export function configExtensions(
  config: TemporalExtensions,
  find: (path: string) => string | undefined,
): TemporalExtensions {
  const extensions = extensionsIn(config);
  const fileOf = (field: string, path: string): string => {
    const file = find(path);
    if (file !== undefined) return file;
    throw new CadreError('ConfigInvalid', `Expected \`${field}\` to be the path of a module, got "${path}"`);
  };
  for (const field of ['payloadConverterPath', 'failureConverterPath'] as const) {
    const path = extensions.dataConverter?.[field];
    if (path === undefined) continue;
    const file = fileOf(`dataConverter.${field}`, path);
    if (builtFunction === undefined) CONVERTER_MODULES.set(file, requireModule(file));
    extensions.dataConverter = { ...extensions.dataConverter, [field]: file };
  }
  const workflowModules = extensions.interceptors?.workflowModules?.map((path) =>
    fileOf('interceptors.workflowModules', path),
  );
  if (workflowModules !== undefined)
    extensions.interceptors = { ...extensions.interceptors, workflowModules };
  return extensions;
}
