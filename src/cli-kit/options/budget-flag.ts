/** Parses the option `--budget`. */
import { BUDGET_FIELDS, type Budget, readBudget } from '../../core/budget/budget';
import { inputInvalid } from '../../core/errors/failures';
import { correctNumber } from '../../core/text/typed-number';

/** Syntax of the option, for the help. */
export const BUDGET_FLAG = '--budget <limits>';
export const BUDGET_HELP =
  'such as tokens=20000,money=0.5,calls=30,steps=10,depth=2,wallTime=10m (money in US dollars)';

/** Returns the budget that `text` describes. Throws InputInvalid with the name of the wrong field. */
export function budgetOf(text: string): Budget {
  const fields = new Map<string, unknown>();
  // A comma before a digit belongs to a number such as `1,000`, which is rejected below with the name of its
  // field.
  for (const part of text.split(/,(?!\s*\d)/)) {
    const [, field, value] = /^\s*([A-Za-z]+)\s*=\s*(\S.*?)\s*$/.exec(part) ?? [];
    if (field === undefined || value === undefined || !BUDGET_FIELDS.some((one) => one === field)) {
      throw inputInvalid('--budget', `${BUDGET_FIELDS.join('=…,')}=… or some of them`, part);
    }
    if (fields.has(field)) throw inputInvalid(`${field} of --budget`, 'given once', text);
    const ways = correctNumber(value, field !== 'money');
    if (ways !== undefined) throw inputInvalid(`${field} of --budget`, `written as ${ways}`, value);
    // Keep a text that is not a number, so that the error shows it as typed.
    fields.set(field, Number.isFinite(Number(value)) ? Number(value) : value);
  }
  return readBudget(Object.fromEntries(fields));
}
