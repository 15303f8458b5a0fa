/** Process warnings about options without effect. They are in this folder because all Node code may import it. */
import { type KnownOptions, ignoredOptions, unknownOptions } from '../core/errors/ignored-options';

const warned = new Set<string>();

/** Warns of each field of `given` that is not an option of the function `owner`. */
export function warnOfUnknown<Options extends object>(
  owner: string,
  given: Options,
  known: NoInfer<KnownOptions<Options>>,
): void {
  for (const message of unknownOptions(owner, given, known)) warnOnce(message);
}

/** Warns of each of `fields` that is set in `given`. */
export function warnOfIgnored<Options extends object>(
  owner: string,
  given: Options,
  fields: readonly (keyof Options & string)[],
  reason: string,
): void {
  for (const message of ignoredOptions(owner, given, fields, reason)) warnOnce(message);
}

/** Emits a process warning, unless this process has already emitted the same one. */
export function warnOnce(message: string, code = 'CADRE_IGNORED_OPTION'): void {
  if (warned.has(message)) return;
  warned.add(message);
  process.emitWarning(message, { code });
}
