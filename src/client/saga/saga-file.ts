/** Reads sagas from files in YAML or JSON. */
import { omitUndefined } from '../../core/values/omit-undefined';
import { type SagaOptions, storedSagaOptions } from '../../core/saga/compensation-stack';
import { open } from 'node:fs/promises';
import { CadreError } from '../../core/errors/failures';
import type { SagaInput } from '../../core/saga/saga-input';
import { unicodeText } from '../../util/files/text-file';
import type { InputTypes } from './ambiguous-numbers';
import { START } from './json-text';
import { type SagaFileProblem, type SagaText, parseSaga, refusal } from './saga-text';

const SAGA_FILE_MAXIMUM_BYTES = 1024 * 1024;
const PROBLEMS_SHOWN = 5;
const PROBLEMS_KEPT = 50;

/**
 * Reads the file of a saga. Throws InputInvalid or PlanInvalid: the message has the first problems, and
 * `details` has all of them as a list of {@link SagaFileProblem}. Emits a process warning for each number that
 * may be meant as a text, such as `1.10`.
 */
export async function readSagaFile(path: string): Promise<SagaInput & SagaOptions> {
  const text = await loadSagaFile(path);
  for (const warning of text.kind === 'saga' ? text.warnings : [])
    process.emitWarning(problemText(path, warning), { code: 'CADRE_AMBIGUOUS_NUMBER' });
  const { unwinding, ...input } = sagaOrThrow(text, path);
  return { ...input, ...storedSagaOptions(omitUndefined({ unwinding })) };
}

/**
 * Returns the input of a saga. If the text has problems, throws InputInvalid or PlanInvalid, with `name`
 * before each problem.
 */
export function sagaOrThrow(text: SagaText, name: string): SagaInput {
  if (text.kind === 'saga') return text.input;
  const { problems } = text;
  const lines = problems.slice(0, PROBLEMS_SHOWN).map((problem) => problemText(name, problem));
  const more = problems.length - lines.length;
  const ofPlan = problems.every(
    ({ code }) => code !== 'InputInvalid' && code !== 'Unreadable' && code !== 'Syntax',
  );
  throw new CadreError(
    ofPlan ? 'PlanInvalid' : 'InputInvalid',
    lines.join('\n') + (more > 0 ? `\nand ${more} more` : ''),
    { details: problems.slice(0, PROBLEMS_KEPT) },
  );
}

/** Formats a problem on one line: `publish.yaml:12:5 steps[2].agent: expected an agent's name, got 5`. */
export function problemText(name: string, { code, line, column, field, message }: SagaFileProblem): string {
  if (code === 'Unreadable') return `${name}: ${message}`;
  return `${name}:${line}:${column} ${field === '' ? '' : `${field}: `}${message}`;
}

/**
 * Reads and checks the file of a saga. If the file cannot be read, the result has this as its only problem.
 */
export async function loadSagaFile(path: string, types?: InputTypes): Promise<SagaText> {
  try {
    return parseSaga(await readText(path), types);
  } catch (error) {
    return refusal([{ code: 'Unreadable', ...START, field: '', message: reasonOf(error) }]);
  }
}

/** Reads at most the allowed size, because some files, such as devices, have no end. */
async function readText(path: string): Promise<string> {
  const file = await open(path);
  try {
    if ((await file.stat()).isDirectory()) throw new Error('it is a folder');
    const buffer = Buffer.alloc(SAGA_FILE_MAXIMUM_BYTES + 1);
    let length = 0;
    for (;;) {
      const { bytesRead } = await file.read(buffer, length, buffer.length - length);
      if (bytesRead === 0) break;
      length += bytesRead;
      if (length > SAGA_FILE_MAXIMUM_BYTES) {
        throw new Error(`it is larger than ${SAGA_FILE_MAXIMUM_BYTES} bytes: pass large inputs by path`);
      }
    }
    return unicodeText(buffer.subarray(0, length));
  } finally {
    await file.close();
  }
}

function reasonOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT') return 'there is no such file';
  if (code === 'EACCES') return 'it may not be read';
  return message;
}
