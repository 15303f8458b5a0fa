/** Messages about options that a function accepts but does not use. */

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

/** Returns a message for each field of `given` that is not in `known`. */
export function unknownOptions(owner: string, given: object, known: object): string[] {
  const reason = `the options are ${Object.keys(known).join(', ')}`;
  return ignoredOptions(owner, given, unknownFields(given, known), reason);
}

/** Returns the fields that are set in `given` and are not in `known`. */
export function unknownFields(given: object, known: object): string[] {
  return Object.entries(given ?? {})
    .filter(([field, value]) => value !== undefined && !Object.hasOwn(known, field))
    .map(([field]) => field);
}
