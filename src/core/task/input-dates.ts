/** Carries the Dates in the parsed input of a task in workflow code through JSON. */
import { CadreError } from '../errors/failures';
import { isJson } from '../values/json';

/** The keys that lead from the input to each Date. */
export type DatePaths = readonly (readonly string[])[];

/** Returns the places of the Dates in `value`. Unless `allowsAny`, throws InputInvalid for values that JSON would lose. */
export function findDates(
  task: string,
  value: unknown,
  allowsAny: boolean,
  path: readonly string[] = [],
): DatePaths {
  if (value === undefined || isJson(value)) return [];
  if (Object.prototype.toString.call(value) === '[object Date]' && !Number.isNaN(Number(value)))
    return [path];
  const isObject = typeof value === 'object' && value !== null;
  // An instance of a class arrives as its JSON. That of a Set or a Map would be empty.
  if (isObject && 'toJSON' in value) return [];
  if (isObject && !/Set|Map/.test(Object.prototype.toString.call(value)))
    return Object.entries(value).flatMap(([key, field]) => findDates(task, field, allowsAny, [...path, key]));
  if (allowsAny) return [];
  const got = isObject
    ? `an object of the class ${value.constructor?.name}`
    : typeof value === 'number'
      ? value
      : `a ${typeof value}`;
  throw new CadreError(
    'InputInvalid',
    `Expected the input schema of "${task}" to give JSON or a Date for \`${['input', ...path].join('.')}\`, got ${got}: convert the value in the workflow instead`,
  );
}

/** Turns the texts at `paths` into Dates again. It changes `input`, and returns it. */
export function restoreDates(input: unknown, paths: DatePaths): unknown {
  const holder = { input };
  for (const path of paths) {
    const keys = ['input', ...path];
    const last = keys.pop() as string;
    const owner = keys.reduce<unknown>((of, key) => ownField(of, key), holder);
    const text = ownField(owner, last);
    if (typeof text === 'string') Reflect.set(owner as object, last, new Date(text));
  }
  return holder.input;
}

function ownField(owner: unknown, key: string): unknown {
  return typeof owner === 'object' && owner !== null && Object.hasOwn(owner, key)
    ? Reflect.get(owner, key)
    : undefined;
}
