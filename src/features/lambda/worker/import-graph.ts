/** Records which packages a function's code imports, to find those that it can do without. */
import { type InstalledPackage, manifestOf } from './installed-package';

export class ImportGraph {
  /** The importers of each package, by folder, with the name that they use. `undefined` is the project's own code. */
  private readonly importers = new Map<string, Map<string | undefined, string>>();

  add(importer: string | undefined, { name, folder }: InstalledPackage): void {
    if (importer === folder) return;
    const known = this.importers.get(folder) ?? new Map<string | undefined, string>();
    this.importers.set(folder, known.set(importer, name));
  }

  /**
   * Returns true if each path to the package in `folder` passes an entry of `optionalDependencies`. Optional peers
   * and undeclared imports count as required, because the user has installed them. Prisma's client is such a package.
   */
  isOptional(folder: string): boolean {
    const dependents = new Set([folder]);
    // The loop also visits the folders that it adds.
    for (const dependent of dependents) {
      const importers = this.importers.get(dependent);
      if (importers === undefined) return false;
      for (const [importer, name] of importers) {
        if (importer === undefined) return false;
        if (manifestOf(importer).optionalDependencies?.[name] === undefined) dependents.add(importer);
      }
    }
    return true;
  }
}
