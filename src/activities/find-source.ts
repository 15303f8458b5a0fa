/** Finds the place in the user's code that threw an error. */
import { isAbsolute, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ApplicationFailure, ApplicationFailureCategory } from '@temporalio/common';
import { type SourceField, stackWithSource } from '../core/source/error-source';
import type { AgentLog } from './agent-log';

const CAUSES_MAXIMUM = 3;
const SOURCE_MAXIMUM_LENGTH = 300;
/** Longer lines of a stack trace are not frames. */
const FRAME_MAXIMUM_LENGTH = 1000;
/** Matches `at name (FILE:LINE:COLUMN)` and `at FILE:LINE:COLUMN`. */
const FRAME = /^ {4}at (?:async )?(?:[^(/]*\()?((?:file:\/\/)?\/.*):(\d+):\d+\)?$/;

interface Frame {
  readonly file: string;
  readonly line: string;
}

let ownFolders: readonly string[] | undefined;

/** Returns the first frame of `error`, or of its causes, that is neither in Cadre nor in a package. */
export function findSource(error: unknown): SourceField {
  ownFolders ??= findOwnFolders();
  const own = ownFolders;
  // A bundle without source maps has the user's code and Cadre's in one file.
  if (own.length === 0) return {};
  const isUsers = ({ file }: Frame): boolean =>
    !file.includes('/node_modules/') && !own.some((folder) => file.startsWith(folder));
  for (let depth = 0, next = error; depth <= CAUSES_MAXIMUM && isError(next); depth += 1, next = next.cause) {
    const frame = framesOf(next).find(isUsers);
    if (frame !== undefined) return { source: `${shownPath(frame.file)}:${frame.line}` };
  }
  return {};
}

/** Logs an exception of the user's code that ends no activity, so that the SDK does not log it. Returns its source. */
export function logThrown(
  log: AgentLog | undefined,
  message: string,
  error: unknown,
  attributes: object = {},
): SourceField {
  const found = findSource(error);
  if (found.source !== undefined) log?.warn(message, { ...attributes, error, ...found });
  return found;
}

/** Adds the source of `error` to the failure that was made from it. Questions and refusals get none. */
export function markSource(failure: unknown, error: unknown): unknown {
  if (!(failure instanceof ApplicationFailure) || failure.category === ApplicationFailureCategory.BENIGN)
    return failure;
  const { source } = findSource(error);
  if (source !== undefined) failure.stack = stackWithSource(failure.stack ?? '', source);
  return failure;
}

/** Also accepts the errors of another realm. */
function isError(value: unknown): value is Error & { readonly stack: string } {
  return typeof (value as Partial<Error> | null | undefined)?.stack === 'string';
}

function framesOf({ stack = '', message }: Error): Frame[] {
  // The message may quote another stack trace, or any other data.
  const at = typeof message === 'string' ? stack.indexOf(message) : -1;
  const lines = (at < 0 ? stack : stack.slice(at + message.length)).split('\n').slice(1);
  return lines.flatMap((text) => {
    const [, file, line] = (text.length <= FRAME_MAXIMUM_LENGTH && FRAME.exec(text)) || [];
    return file === undefined || line === undefined ? [] : [{ file: pathOf(file), line }];
  });
}

function pathOf(file: string): string {
  try {
    return file.startsWith('file:') ? fileURLToPath(file) : file;
  } catch {
    return file;
  }
}

/** Reads the folders of Cadre from a stack trace, because source maps may change its paths. */
function findOwnFolders(): string[] {
  const [here] = framesOf(new Error('here'));
  const root = /^(.*)\/(?:dist|src)\/activities\/[^/]+$/.exec(here?.file ?? '')?.[1];
  return root === undefined ? [] : [`${root}/dist/`, `${root}/src/`];
}

function shownPath(file: string): string {
  const inProject = relative(process.cwd(), file);
  return (inProject.startsWith('../') || isAbsolute(inProject) ? file : inProject).slice(
    -SOURCE_MAXIMUM_LENGTH,
  );
}
