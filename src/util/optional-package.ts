import { findVersionProblem, formatInstall } from './peer-version';

/**
 * Returns the module that `load` imports, or the command to install it if it is missing or unsupported.
 * Throws if the module is broken.
 */
export async function optionalPackage<Module>(
  name: string,
  load: () => Promise<Module>,
): Promise<
  | { readonly kind: 'loaded'; readonly module: Module }
  | { readonly kind: 'skipped'; readonly problem: string; readonly passing: true }
> {
  const problem = findVersionProblem(name);
  if (problem !== undefined) return { kind: 'skipped', problem, passing: true };
  try {
    return { kind: 'loaded', module: await load() };
  } catch (error) {
    const code = (error as NodeJS.ErrnoException | undefined)?.code;
    if (code !== 'MODULE_NOT_FOUND' && code !== 'ERR_MODULE_NOT_FOUND') throw error;
    return {
      kind: 'skipped',
      problem: `requires the package ${name}: ${formatInstall(name)}`,
      passing: true,
    };
  }
}
