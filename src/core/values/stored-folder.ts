import { isRecord } from './json';
import { type ArtifactReference, isArtifactReference } from './stored';
import { countOf } from '../text/count-of';

/** An immutable version of a folder in the artifact store. `openFolder` reads it. */
export interface StoredFolder extends ArtifactReference {
  readonly type: 'folder';
  /** Number of files and links. */
  readonly files: number;
}

/** The output of an agent with a workspace. */
export interface WithWorkspace<Result> {
  readonly result: Result;
  /** The version after the agent's last change. */
  readonly workspace: StoredFolder;
}

export function isStoredFolder(value: unknown): value is StoredFolder {
  return (
    isRecord(value) &&
    value['type'] === 'folder' &&
    typeof value['files'] === 'number' &&
    isArtifactReference(value)
  );
}

/** Returns the text for a folder in a title or a table. */
export function nameFolder({ files }: StoredFolder): string {
  return `(${countOf(files, 'file')})`;
}

export function isWithWorkspace(value: unknown): value is WithWorkspace<unknown> {
  return isRecord(value) && 'result' in value && isStoredFolder(value['workspace']);
}

/** Recognises the JSON schema of `folder()`, also if it is nullable. */
export function isFolderSchema(schema: unknown): boolean {
  if (!isRecord(schema)) return false;
  const { anyOf, properties } = schema;
  if (Array.isArray(anyOf)) return anyOf.some(isFolderSchema);
  if (!isRecord(properties) || !('artifact' in properties)) return false;
  return isRecord(properties['type']) && properties['type']['const'] === 'folder';
}

/** A registered symbol. JSON has no symbols, so a request from outside cannot name a folder of this machine. */
export const LOCAL_PATH = Symbol.for('cadre.local-folder');
export const LOCAL_INCLUDE = Symbol.for('cadre.local-folder.include');

/** Returns the path in a result of `localFolder`, and undefined for any other value. */
export function localPathOf(value: unknown): string | undefined {
  return typeof value === 'object' && value !== null
    ? (Reflect.get(value, LOCAL_PATH) as string | undefined)
    : undefined;
}

/** Returns the option `include` of a result of `localFolder`. */
export function localIncludeOf(value: unknown): readonly string[] {
  return (Reflect.get(Object(value), LOCAL_INCLUDE) as readonly string[] | undefined) ?? [];
}
