/**
 * Lets the project's modules find their files in a bundle. A function's folder mirrors one folder of the project, its
 * root. Each module keeps its path relative to that root, as included files do.
 */
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { transform } from 'esbuild';
import { readTsconfig } from '../../../workers/compile/tsconfig';

/** Code for the start of each script. It returns the `import.meta` of a module, with its `require`. */
export const LOCATE_MODULE = `function __cadreLocate(name) {
  const path = process.getBuiltinModule('path'), filename = path.resolve(import.meta.dirname, name);
  const url = process.getBuiltinModule('url').pathToFileURL(filename).href;
  return {
    filename, dirname: path.dirname(filename), url, main: false,
    resolve: (specifier) => /^\\.\\.?(\\/|$)/.test(specifier) ? new URL(specifier, url).href : import.meta.resolve(specifier),
    get require() { return process.getBuiltinModule('module').createRequire(filename); },
  };
}`;

/** esbuild can replace an expression only by a name, so a call replaces this name afterwards. */
const PLACEHOLDER = '__cadreModule';
const REPLACEMENTS = {
  __filename: `${PLACEHOLDER}.filename`,
  __dirname: `${PLACEHOLDER}.dirname`,
  'require.resolve': `${PLACEHOLDER}.require.resolve`,
  'import.meta': PLACEHOLDER,
};

export class ModulePaths {
  /** The folders of the modules that use their paths, relative to the root. */
  private readonly folders = new Set<string>();

  /** `root`: a real path. Without it, modules keep their absolute paths, for a function that runs on this machine. */
  constructor(private readonly root?: string) {}

  /** Returns the code of the module `file` with its path filled in. The bundle must start with {@link LOCATE_MODULE}. */
  async inline(file: string, text: string, loader: 'js' | 'ts'): Promise<string> {
    if (!Object.keys(REPLACEMENTS).some((name) => text.includes(name))) return text;
    const name = this.root === undefined ? file : relative(this.root, file);
    if (this.root !== undefined && isInside(this.root, file)) this.folders.add(dirname(name));
    const { target, useDefineForClassFields, verbatimModuleSyntax } = readTsconfig(file).options;
    const { code } = await transform(text, {
      define: REPLACEMENTS,
      loader,
      sourcefile: file,
      sourcemap: 'inline',
      tsconfigRaw: JSON.stringify({
        compilerOptions: { target, useDefineForClassFields, verbatimModuleSyntax },
      }),
    });
    return code.replaceAll(PLACEHOLDER, () => `__cadreLocate(${JSON.stringify(name)})`);
  }

  /** Creates the modules' folders in the function's `folder`. A path such as `agents/../prompts` needs them. */
  async createFolders(folder: string): Promise<void> {
    for (const name of this.folders) {
      if (existsSync(join(folder, name))) continue;
      await mkdir(join(folder, name), { recursive: true });
      // An upload may omit empty folders.
      await writeFile(join(folder, name, '.keep'), '');
    }
  }
}

/** Returns the root of a function: `project`, or the nearest folder above it that contains all included paths. */
export function findRoot(project: string, include: readonly string[]): string {
  return include.every((path) => isInside(project, path)) ? project : findRoot(dirname(project), include);
}

function isInside(folder: string, path: string): boolean {
  return relative(folder, path).split(sep)[0] !== '..';
}
