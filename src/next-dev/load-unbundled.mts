/**
 * Keeps Cadre out of the bundles of `next dev`, which would compile over 1,000 modules for a route. The export
 * conditions in package.json select this folder. `next build` bundles as usual, so deployments are complete.
 *
 * This is an ES module because bundlers keep the real path in `import.meta.url`, but not in `__dirname`.
 */
export function loadUnbundled(path: string): unknown {
  // Bundlers would follow an imported `createRequire`.
  return process.getBuiltinModule('module').createRequire(import.meta.url)(path);
}
