/** The scorers `exact` and `fields`. */
import { CadreError } from '../../../core/errors/failures';
import { folded } from '../../../core/text/folded';
import { canonicalJson, isRecord, shownJson } from '../../../core/values/json';
import type { TableFormat } from '../../batch/client/given-rows';
import type { Case } from './cases';
import type { Scorer, Verdict } from './evaluation-options';
import { jsonOf, matchesCell } from './matches-cell';

export type BuiltInScorer = Extract<Scorer, string | { fields: unknown }>;

/** An expected value, and the path of the field of the output that must be equal to it. */
interface Check {
  readonly path: string;
  readonly value: unknown;
  /** Present if the value is the text of a cell. */
  readonly column: string | undefined;
}

/** Returns a function that scores an output. Throws InputInvalid if the case does not fit the scorer. */
export function builtInScorer(
  scorer: BuiltInScorer,
  one: Case,
  format: TableFormat,
  place: string,
): (output: unknown) => Verdict {
  const checks = checksOf(scorer, one, format, (problem) => {
    throw new CadreError('InputInvalid', `Cannot score ${place}: ${problem}`);
  });
  const holds = (output: unknown, { path, value, column }: Check): boolean => {
    const got = path === '' ? output : fieldAt(output, path);
    if (column === undefined) return canonicalJson(got ?? null) === canonicalJson(value);
    return matchesCell(got, String(value), {
      decimal: format.decimals?.[column],
      dateOrder: format.dateOrders?.[column],
    });
  };
  return (output) => {
    const wrong = checks.filter((check) => !holds(output, check));
    if (wrong.length === 0) return 1;
    const score = scorer === 'exact' ? 0 : (checks.length - wrong.length) / checks.length;
    const [{ path, value, column }] = wrong as [Check];
    if (path !== '') return { score, reason: `wrong: ${wrong.map((check) => check.path).join(', ')}` };
    const isObject = isRecord(column === undefined ? value : jsonOf(String(value)));
    const reason = 'the output is an object: choose its field with --field (`fields` in code)';
    return isRecord(output) && !isObject ? { score, reason } : score;
  };
}

/**
 * Returns a message if one of `fields` is in none of the `outputs`. Its name is then probably misspelt, and it would
 * equal every empty cell.
 */
export function findUnknownField(fields: readonly string[], outputs: readonly unknown[]): string | undefined {
  const unknown = fields.find((path) => outputs.every((output) => fieldAt(output, path) === undefined));
  if (unknown === undefined) return undefined;
  const known = new Set(outputs.flatMap((output) => (isRecord(output) ? Object.keys(output) : [])));
  const advice = known.size === 0 ? 'The results have no fields' : `Choose from: ${[...known].join(', ')}`;
  return `No result has the field "${unknown}". ${advice}`;
}

function checksOf(
  scorer: BuiltInScorer,
  { expected, columns }: Case,
  { fromTable }: TableFormat,
  refuse: (problem: string) => never,
): Check[] {
  if (expected === undefined) refuse('it has no right answer. Add one, or use a function or a judge');
  const columnOf = (field: string): string | undefined => (fromTable ? columns.get(field) : undefined);
  const whole = { path: '', value: expected, column: columnOf('') };
  if (scorer === 'exact' && columns.has('')) return [whole];
  const object = whole.column === undefined ? expected : jsonOf(expected as string);
  const named = typeof scorer === 'object' ? scorer.fields : undefined;
  if (!isRecord(object)) {
    const [path, second] = named ?? [];
    if (path !== undefined && second === undefined) return [{ ...whole, path }];
    refuse(
      `"expected" must be a JSON object, or exactly one field must be named; got ${shownJson(expected)}`,
    );
  }
  const checks = (named ?? Object.keys(object)).map((path) => {
    const value = fieldAt(object, path);
    if (value === undefined) refuse(`"expected" has no field "${path}"`);
    return { path, value, column: columnOf(keyIn(object, path) ?? path) };
  });
  return checks.length > 0 ? checks : refuse('"expected" has no fields');
}

/** Returns the field with a name such as `team` or `address.city`. Names match like the headers of a table. */
function fieldAt(value: unknown, path: string): unknown {
  if (!isRecord(value)) return undefined;
  const key = keyIn(value, path);
  if (key !== undefined) return value[key];
  const dot = path.indexOf('.');
  return dot < 0 ? undefined : fieldAt(fieldAt(value, path.slice(0, dot)), path.slice(dot + 1));
}

function keyIn(object: object, name: string): string | undefined {
  return Object.hasOwn(object, name) ? name : Object.keys(object).find((key) => folded(key) === folded(name));
}
