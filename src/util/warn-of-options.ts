/** Process warnings about options without effect. They are in this folder because all Node code may import it. */
import { ignoredOptions } from '../core/errors/ignored-options';

const warned = new Set<string>();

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
