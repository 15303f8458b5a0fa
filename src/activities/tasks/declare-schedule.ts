import type { StandardSchemaV1 } from '@standard-schema/spec';
import { budgetProblems, readBudget } from '../../core/budget/budget';
import { CadreError, fieldError } from '../../core/errors/failures';
import { type FieldProblem, isRecord, valueAt } from '../../core/values/json';
import type { DeclaredSchedule, Schedule } from '../../core/time/schedule';
import { validate } from '../schemas/validate';
import { type TaskScope, readScope } from '../../core/task/task-scope';
import { markBuiltIn } from '../definition/built-in-mark';

const FIELDS: readonly string[] = [
  'cron',
  'timeZone',
  'input',
  'budget',
  'context',
  'tenant',
] satisfies (keyof Schedule)[];

/** Checks the `schedule` of a task. Only the server parses the cron expression. Throws ConfigInvalid. */
export function declareSchedule(task: string, schema: StandardSchemaV1, given: Schedule): DeclaredSchedule {
  const [problem] = problemsOf(given);
  if (problem !== undefined) {
    const [path, expected] = problem;
    throw fieldError(
      'ConfigInvalid',
      `\`${['schedule', ...path].join('.')}\` of the task "${task}"`,
      expected,
      valueAt(given, path),
    );
  }
  const { cron, timeZone = 'UTC', input, budget } = given;
  // Check and compare the settings as JSON, because the server stores them in that form.
  const settings = JSON.parse(
    JSON.stringify({
      cron,
      timeZone,
      input,
      budget: budget && readBudget(budget),
      ...scheduleScope(task, given),
    }),
  ) as DeclaredSchedule['settings'];
  const declared: DeclaredSchedule = {
    settings,
    checkInput: () =>
      validate(schema, settings.input, 'ConfigInvalid', `\`schedule.input\` of the task "${task}"`),
  };
  return markBuiltIn(declared, 'schedule', given);
}

function scheduleScope(task: string, given: Schedule): TaskScope {
  try {
    return readScope(given);
  } catch (cause) {
    const message = `The \`schedule\` of the task "${task}" is invalid. ${(cause as Error).message}`;
    throw new CadreError('ConfigInvalid', message, { cause });
  }
}

function* problemsOf(given: unknown): Generator<FieldProblem> {
  if (!isRecord(given)) {
    yield [[], "an object such as { cron: '0 9 * * *', input: {} }"];
    return;
  }
  for (const field of Object.keys(given).filter((one) => !FIELDS.includes(one)))
    yield [[field], `left out (the fields are ${FIELDS.join(', ')})`];
  const { cron, timeZone, input, budget } = given;
  if (typeof cron !== 'string' || !/^(@.+|\S+(\s+\S+){4}((\s+\S+){2})?)$/.test(cron.trim()))
    yield [['cron'], 'a cron expression with five fields, such as "0 9 * * MON-FRI"'];
  else if (cron.includes('@every') && timeZone !== undefined)
    yield [['timeZone'], 'left out, because `@every` does not use it'];
  if (throws(() => timeZone === undefined || new Intl.DateTimeFormat('en', { timeZone: timeZone as string })))
    yield [['timeZone'], 'an IANA time zone, such as "Europe/Paris"'];
  if (throws(() => JSON.stringify(input))) yield [['input'], 'JSON'];
  for (const [path, expected] of budget === undefined ? [] : budgetProblems(budget))
    yield [['budget', ...path], expected];
}

function throws(work: () => unknown): boolean {
  try {
    work();
    return false;
  } catch {
    return true;
  }
}
