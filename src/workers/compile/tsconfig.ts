/** Reads the compiler options of a source file. TypeScript itself is usually not installed in production. */
import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { readTextFile } from '../../util/files/text-file';

export interface CompilerOptions {
  readonly target?: string;
  readonly useDefineForClassFields?: boolean;
  readonly verbatimModuleSyntax?: boolean;
  readonly experimentalDecorators?: boolean;
  readonly emitDecoratorMetadata?: boolean;
  readonly jsx?: string;
  readonly jsxFactory?: string;
  readonly jsxFragmentFactory?: string;
  readonly jsxImportSource?: string;
  readonly customConditions?: readonly string[];
}

const SELECTORS = ['files', 'include', 'exclude'] as const;
type Selection = Partial<Record<(typeof SELECTORS)[number], readonly string[]>>;

const FOLDER_OPTIONS = ['baseUrl', 'rootDir', 'outDir'] as const;

/** The options that contain paths. */
type Locations = Partial<Record<(typeof FOLDER_OPTIONS)[number], string>> & {
  readonly paths?: Readonly<Record<string, readonly string[]>>;
};

interface TsconfigJson extends Selection {
  readonly extends?: string | readonly string[];
  readonly references?: readonly { readonly path: string }[];
  readonly compilerOptions?: CompilerOptions & Locations;
}

export interface Tsconfig {
  readonly options: CompilerOptions;
  /** False if the file or one that it extends is missing or unreadable. */
  readonly isComplete: boolean;
}

/** A tsconfig.json, merged with the files that it extends. All paths are absolute, except those in `paths`. */
export interface Project extends Tsconfig {
  /** `pathsFolder`: the folder of the file that declares `paths`. */
  readonly locations: Locations & { pathsFolder?: string };
  readonly folder: string;
  readonly configFiles: readonly string[];
  readonly selection: Selection;
  readonly references: readonly string[];
}

const UNKNOWN: Tsconfig = { options: {}, isComplete: false };

/** Returns the nearest tsconfig.json of `file`, or the referenced project that includes the file in its place. */
export function readTsconfig(file: string): Tsconfig {
  const projects = readProjects([file]);
  const { options, isComplete } =
    projects.find((project) => includesFile(project, resolve(file))) ?? projects[0] ?? UNKNOWN;
  return { options, isComplete };
}

/** Returns the paths that {@link readTsconfig} reads for `files`. Some may not exist. */
export function listTsconfigFiles(files: readonly string[]): string[] {
  return readProjects(files).flatMap(({ configFiles }) => configFiles);
}

/** Returns the nearest project of each file, followed by the projects that they reference. */
export function readProjects(files: readonly string[]): Project[] {
  const paths = new Set(files.flatMap((file) => findNearest(file) ?? []));
  const projects: Project[] = [];
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    const project = readProject(path, dirname(path), []);
    projects.push(project);
    for (const reference of project.references) paths.add(reference);
  }
  return projects;
}

/** Returns the path of the nearest tsconfig.json above `path`. */
export function findNearest(path: string): string | undefined {
  const folder = dirname(path);
  if (folder === path || basename(folder) === 'node_modules') return undefined;
  const file = join(folder, 'tsconfig.json');
  return isFile(file) ? file : findNearest(folder);
}

/** `extending`: the files that led to `path`, of which the first is in `folder`. */
function readProject(path: string, folder: string, extending: readonly string[]): Project {
  const unreadable = {
    ...UNKNOWN,
    folder,
    configFiles: [path],
    selection: {},
    locations: {},
    references: [],
  };
  if (extending.includes(path)) return unreadable;
  const toAbsolute = (name: string): string =>
    resolve(
      dirname(path),
      name.replace(/^\$\{configDir\}/, () => folder),
    );
  try {
    const json = parseJsonWithComments(readTextFile(path));
    const bases = [json.extends ?? []]
      .flat()
      .map((name) => readProject(resolveBase(name, path), folder, [...extending, path]));
    const options: CompilerOptions = {};
    const selection: Selection = {};
    const locations: Project['locations'] = {};
    for (const base of bases) {
      Object.assign(locations, base.locations);
      Object.assign(options, base.options);
      Object.assign(selection, base.selection);
    }
    for (const field of SELECTORS) if (json[field]) selection[field] = json[field].map(toAbsolute);
    const { compilerOptions: own = {} } = json;
    for (const field of FOLDER_OPTIONS)
      if (typeof own[field] === 'string') locations[field] = toAbsolute(own[field]);
    if (own.paths !== undefined) Object.assign(locations, { paths: own.paths, pathsFolder: dirname(path) });
    return {
      options: { ...options, ...json.compilerOptions },
      isComplete: bases.every(({ isComplete }) => isComplete),
      folder,
      configFiles: [path, ...bases.flatMap(({ configFiles }) => configFiles)],
      selection,
      locations,
      references: (json.references ?? []).map(({ path: name }) =>
        toAbsolute(name.endsWith('.json') ? name : join(name, 'tsconfig.json')),
      ),
    };
  } catch {
    // In production, a base is often a development dependency that is not installed. The loader warns of it.
    return unreadable;
  }
}

/** Returns the path for an entry of `extends` in the file `from`. It does not exist if the base is missing. */
function resolveBase(name: string, from: string): string {
  if (name.startsWith('.') || isAbsolute(name)) {
    const path = resolve(dirname(from), name);
    return path.endsWith('.json') || isFile(path) ? path : `${path}.json`;
  }
  for (const request of [name, `${name}.json`, `${name}/tsconfig.json`]) {
    try {
      const path = createRequire(from).resolve(request);
      if (path.endsWith('.json')) return path;
    } catch {
      // Try the next form.
    }
  }
  return join(dirname(from), 'node_modules', name);
}

function parseJsonWithComments(text: string): TsconfigJson {
  const json = text
    .replace(/("(?:[^"\\]|\\.)*")|\/\/.*|\/\*[^]*?\*\//g, '$1')
    .replace(/("(?:[^"\\]|\\.)*")|,(?=\s*[}\]])/g, '$1');
  return JSON.parse(json.trim() || '{}') as TsconfigJson;
}

export function includesFile({ selection, folder }: Project, file: string): boolean {
  const { files, include = files === undefined ? [folder] : [], exclude = [] } = selection;
  const matches = (pattern: string): boolean => matchesGlob(file, pattern);
  return files?.includes(file) === true || (include.some(matches) && !exclude.some(matches));
}

const WILDCARDS: Readonly<Record<string, string>> = { '**/': '(?:.*/)?', '*': '[^/]*', '?': '[^/]' };

/** Returns true if `pattern` matches `file` or one of its folders. */
function matchesGlob(file: string, pattern: string): boolean {
  const source = pattern
    .replaceAll(sep, '/')
    .replace(/\*\*\/|[*?.+^${}()|[\]\\]/g, (token) => WILDCARDS[token] ?? `\\${token}`);
  return new RegExp(`^${source}(?:/|$)`).test(file.replaceAll(sep, '/'));
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
}
