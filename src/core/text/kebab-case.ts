/** Returns `book-room` for `bookRoom`. Tasks record the result, so it must not change. */
export function kebabCase(name: string): string {
  return name
    .replaceAll(/([a-z0-9])([A-Z])/g, '$1-$2')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]/g, '-');
}
