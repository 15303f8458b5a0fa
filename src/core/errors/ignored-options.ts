/** Checks for options that a function does not know, or accepts but does not use. */
import { CadreError } from './failures';

/** All fields of `Options`. The compiler rejects a list that misses one. */
export type KnownOptions<Options> = Readonly<Record<keyof Options, true>>;

/** Returns a message for each of `fields` that is set in `given`. `owner` names the function. */
export function ignoredOptions(
  owner: string,
  given: object,
  fields: readonly string[],
  reason: string,
): string[] {
  return Object.entries(given ?? {})
    .filter(([field, value]) => value !== undefined && fields.includes(field))
    .map(([field]) => `\`${field}\` of ${owner} has no effect: ${reason}`);
}

/** Throws ConfigInvalid if `given` sets a field that is not an option of the function `owner`. */
export function refuseUnknownOptions<Options extends object>(
  owner: string,
  given: Options,
  known: NoInfer<KnownOptions<Options>>,
): void {
  const message = describeUnknownOption(owner, given, known);
  if (message !== undefined) throw new CadreError('ConfigInvalid', message);
}

/** Returns the refusal of the first field of `given` that is not in `known`. */
export function describeUnknownOption(owner: string, given: object, known: object): string | undefined {
  const [field] = unknownFields(given, known);
  if (field === undefined) return undefined;
  const options = Object.keys(known).join(', ');
  return `\`${field}\` is not an option of ${owner}. Correct its spelling or remove it. The options are ${options}`;
}

/** Returns the fields that are set in `given` and are not in `known`. */
export function unknownFields(given: object, known: object): string[] {
  return Object.entries(given ?? {})
    .filter(([field, value]) => value !== undefined && !Object.hasOwn(known, field))
    .map(([field]) => field);
}
