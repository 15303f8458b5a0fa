/**
 * Returns `fields` without those that are undefined. Optional fields are then absent instead of undefined.
 */
export function omitUndefined<Fields extends object>(
  fields: Fields,
): { [Key in keyof Fields]?: Exclude<Fields[Key], undefined> } {
  const kept: { [Key in keyof Fields]?: Exclude<Fields[Key], undefined> } = {};
  // Workflows call this often. `Object.entries` would be several times slower.
  for (const key in fields) {
    const value = fields[key];
    if (value !== undefined) kept[key] = value as Exclude<Fields[typeof key], undefined>;
  }
  return kept;
}
