import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type SagaInput, type SagaProblem, sagaProblems } from '../../core/saga/saga-input';
import { type InputTypes, ambiguousNumbers } from './ambiguous-numbers';
import {
  INDENTING_TAB,
  JsonText,
  type Malformed,
  NO_COMMON_SPACE,
  OTHER_SPACE_IN_LAYOUT,
  type Path,
  type Place,
  START,
  TAB,
} from './json-text';
import { expandShorthands, isDuration } from './shorthands';

/** One problem in the file of a saga. */
export interface SagaFileProblem {
  /**
   * `Unreadable`: the file cannot be read. `Syntax`: the text is not valid YAML or JSON. The other codes are
   * those of a {@link SagaInput}.
   */
  readonly code: SagaProblem['code'] | 'Unreadable' | 'Syntax';
  /** Line of the problem, from 1. If the problem is about the whole file, line and column are 1. */
  readonly line: number;
  readonly column: number;
  /** Path of the field, such as `steps[2].agent`. Empty for the whole file. */
  readonly field: string;
  /** Id of the step with the problem, if it is in a step. */
  readonly step?: string;
  /** Description of the problem, with the expected value. */
  readonly message: string;
}

/** Result of reading a saga from a text. It has an `input` if there are no problems. */
export type SagaText = {
  /** Problems in the order of the text, at most 500. */
  readonly problems: readonly SagaFileProblem[];
  /**
   * Returns the position of a field of the input, such as `['steps', 2, 'agent']`. If the field is missing,
   * returns the position of the part that would contain it.
   */
  readonly place: (path: Path) => Place;
} & (
  | {
      readonly kind: 'saga';
      readonly input: SagaInput;
      /** Values that may not be read as intended, at most 500. */
      readonly warnings: readonly SagaFileProblem[];
    }
  | { readonly kind: 'refused' }
);

const PROBLEMS_MAXIMUM = 500;

/**
 * Reads and checks a saga in YAML or JSON. In YAML, `1.10` may be a version or a price. `types` decides which
 * one it is, by the type that the step's agent expects.
 */
export function parseSaga(text: string, types: InputTypes = () => []): SagaText {
  const read = parseText(text, types);
  if (read.problems.length === 0 || read.problems.some(({ code }) => code !== 'Syntax')) return read;
  // Unusual spaces look like common ones, but cause misleading errors of the parser. Report the spaces
  // instead.
  const spaces = text
    .replace(/^\ufeff/, '')
    .split('\n')
    .flatMap((line, index) => {
      const other = OTHER_SPACE_IN_LAYOUT.exec(line);
      const found = other ?? INDENTING_TAB.exec(line);
      if (found === null) return [];
      const message = other === null ? TAB : NO_COMMON_SPACE;
      return [syntaxProblem({ line: index + 1, column: found[0].length }, message)];
    });
  return spaces.length === 0 ? read : refusal(spaces.slice(0, PROBLEMS_MAXIMUM));
}

function parseText(text: string, types: InputTypes): SagaText {
  const json = new JsonText(text);
  const malformed = json.malformed();
  const locate = (found: readonly Malformed[]): SagaFileProblem[] =>
    inOrder(found.map(({ offset, message }) => syntaxProblem(json.placeAt(offset), message)));
  if (json.document.errors.length > 0) return refusal(locate(malformed));
  const numbers = ambiguousNumbers(json.document, text, types);
  const errors = [...malformed, ...numbers.errors];
  if (errors.length > 0) return refusal(locate(errors));
  const warnings = locate(numbers.warnings.slice(0, PROBLEMS_MAXIMUM));
  const { value, problem } = json.value();
  if (problem !== undefined) return refusal([syntaxProblem(START, problem)]);
  const place = (path: Path): Place => json.placeOf(path);
  const { input, found } = readInput(value);
  const problems = found.slice(0, PROBLEMS_MAXIMUM).map((one) => fileProblem(one, value, place));
  return problems.length === 0
    ? { kind: 'saga', problems, warnings, place, input: input as SagaInput }
    : { kind: 'refused', problems: inOrder(problems), place };
}

/** Returns a result with problems and without an input. */
export function refusal(problems: readonly SagaFileProblem[]): SagaText {
  return { kind: 'refused', problems, place: () => START };
}

function syntaxProblem(place: Place, message: string): SagaFileProblem {
  return { code: 'Syntax', ...place, field: '', message };
}

type Found = Pick<SagaProblem, 'code' | 'path' | 'step' | 'message'>;

/** Replaces the shorthands in `value`. Returns the resulting input and its problems. */
function readInput(value: unknown): { input: unknown; found: readonly Found[] } {
  const { input, misread } = expandShorthands(value);
  const fields = new Set(misread.map(fieldName));
  const found = [
    ...misread.map((path) => ({
      code: 'InputInvalid' as const,
      path,
      message: `Expected ${fieldName(path)} to be a duration, got no duration`,
    })),
    ...allProblems(input).filter(({ path = [] }) => !fields.has(fieldName(path))),
  ];
  return { input, found };
}

/**
 * Returns the problems of the input and of its steps. The core checks the steps only if the other fields are
 * valid, so they may need a second check.
 */
function allProblems(input: unknown): readonly Found[] {
  const found: readonly Found[] = sagaProblems(input).filter(({ code }) => code !== 'NotAPlan');
  if (!isRecord(input)) return found;
  const { steps } = input;
  if (!Array.isArray(steps)) {
    const message = `Expected steps to be a list of steps, got ${shown(steps)}`;
    return [...found, { code: 'NotAPlan', path: ['steps'], message }];
  }
  if (found.some(({ code }) => code === 'DuplicateStep')) {
    // Each step needs the one before it. If both have the same id, this looks like a cycle.
    return found.filter(({ code }) => code !== 'CyclicNeeds');
  }
  if (found.every(({ code }) => code !== 'InputInvalid')) return found;
  const known = new Set(found.map(({ message }) => message));
  return [...found, ...sagaProblems({ name: 'steps', steps }).filter(({ message }) => !known.has(message))];
}

/** Converts a problem of the input to a problem of the file. `value` is the input as it is in the file. */
function fileProblem(
  { code, path = [], step, message }: Found,
  value: unknown,
  place: (path: Path) => Place,
): SagaFileProblem {
  const field = fieldName(path);
  const known = `Expected ${field} to be `;
  // The core's message starts with the name of the field, which is already in `field`. It also shows
  // durations in ms, although the file may have a text such as `30 s`.
  const words = message.startsWith(known) ? `expected ${message.slice(known.length)}` : message;
  const text = isDuration(path)
    ? words.replace(
        /^expected .*?( from \d+ to \d+)?, got .*$/s,
        'expected milliseconds$1, or a text such as "30 s"',
      ) + `, got ${shown(valueIn(value, path))}`
    : words.replace(' (or give `vote`)', '');
  return { code, ...place(path), field, ...omitUndefined({ step }), message: text };
}

function shown(value: unknown): string {
  return value === undefined ? 'nothing' : JSON.stringify(value).slice(0, 80);
}

function fieldName(path: Path): string {
  return path
    .map((part) => (typeof part === 'number' ? `[${part}]` : `.${part}`))
    .join('')
    .replace(/^\./, '');
}

function inOrder(problems: readonly SagaFileProblem[]): SagaFileProblem[] {
  return [...problems].sort((a, b) => a.line - b.line || a.column - b.column);
}

/** Returns the value at `path`, or undefined if there is none. */
function valueIn(value: unknown, path: Path): unknown {
  return path.reduce<unknown>((of, part) => {
    if (Array.isArray(of)) return of[Number(part)];
    return isRecord(of) && Object.hasOwn(of, part) ? of[part] : undefined;
  }, value);
}
