import type { CadreConfig } from '../../../activities/team/cadre-config';
import { type Budget, readBudget } from '../../../core/budget/budget';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { AT_ONCE_MAXIMUM } from '../../../core/task/rows';
import {
  SELECTION_FIELDS,
  type TaskSelection,
  fixSelection,
  isEmptySelection,
} from '../../../core/task/selection';
import type { RehearsalOptions } from '../client/rehearsal';

/** Without a budget, a rehearsal is refused after its estimate. */
export interface GivenOptions extends Omit<RehearsalOptions, 'budget' | 'team'> {
  readonly budget?: Budget;
  readonly team: Pick<CadreConfig, 'agents' | 'tasks'>;
}

const OPTIONS = {
  ...SELECTION_FIELDS,
  team: true,
  budget: true,
  only: true,
  model: true,
  instructions: true,
  baseline: true,
  prose: true,
  scorer: true,
  maxChanged: true,
  atOnce: true,
  onEstimate: true,
  signal: true,
} satisfies Record<keyof RehearsalOptions, true>;

export function pickSelection(options: TaskSelection): TaskSelection {
  const { task, agent, tenant, deployment, buildId, since, until } = options;
  return omitUndefined({ task, agent, tenant, deployment, buildId, since, until });
}

/** Throws InputInvalid. A misspelt option is an error, because it could widen the selection or open the gate. */
export function checkOptions(options: GivenOptions): void {
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(OPTIONS, name));
  if (unknown !== undefined)
    throw inputInvalid('each option', `one of ${Object.keys(OPTIONS).join(', ')}`, unknown);
  const { team, budget, baseline = false, scorer = 'exact', prose = [] } = options;
  if (!Array.isArray(team?.agents)) throw inputInvalid('`team`', 'a result of defineTeam', typeof team);
  checkSelection(options);
  if (budget !== undefined) {
    const { money, tokens, calls, steps, depth } = readBudget(budget);
    if ((money ?? tokens ?? calls) === undefined || (steps ?? depth) !== undefined)
      throw inputInvalid('the budget', 'limits for money, tokens or calls, and optionally wallTime', budget);
  }
  for (const name of ['model', 'instructions'] as const) {
    const text = options[name];
    if (text !== undefined && (typeof text !== 'string' || text.trim() === ''))
      throw inputInvalid(`\`${name}\``, 'a text that is not empty', text);
  }
  if (typeof baseline !== 'boolean') throw inputInvalid('`baseline`', 'true or false', baseline);
  if (!Array.isArray(prose) || prose.some((name) => typeof name !== 'string' || name.trim() === ''))
    throw inputInvalid('`prose`', 'a list of fields, such as note, refund.note or output.reason', prose);
  if (scorer !== 'exact' && typeof scorer !== 'function' && !(isRecord(scorer) && 'judge' in scorer))
    throw inputInvalid('the scorer', '"exact", a function or { judge: AGENT }', scorer);
  checkWholeNumber('maxChanged', options.maxChanged, 0);
  checkWholeNumber('atOnce', options.atOnce, 1, AT_ONCE_MAXIMUM);
}

function checkSelection(options: GivenOptions): void {
  const { only } = options;
  const { agent, ...others } = fixSelection(pickSelection(options), Date.now());
  if (only === undefined) {
    if (agent !== undefined || !isEmptySelection(others)) return;
    throw new CadreError(
      'InputInvalid',
      'A rehearsal needs the id of a task, or a selection such as --agent NAME --since 1d',
    );
  }
  if (typeof only.id !== 'string' || only.id === '')
    throw inputInvalid('`only`', '{ id, step?, call? }', only);
  if (!isEmptySelection(others))
    throw new CadreError(
      'InputInvalid',
      `An id selects one task: leave out ${Object.keys(others).join(', ')}`,
    );
  if (only.call !== undefined && only.step === undefined)
    throw new CadreError('InputInvalid', '--call needs --step (`only.step` in code)');
  checkWholeNumber('only.call', only.call, 1);
}

function checkWholeNumber(name: string, value: number | undefined, least: number, most = Infinity): void {
  if (value === undefined || (Number.isInteger(value) && value >= least && value <= most)) return;
  throw inputInvalid(
    `\`${name}\``,
    `a whole number from ${least}${most < Infinity ? ` to ${most}` : ''}`,
    value,
  );
}
