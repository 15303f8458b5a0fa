/** Versions up to 0.4.0 offered tools in the last allowed call, if the answer before it was sent back. */
import { canonicalJson, valueAt } from '../../../core/values/json';
import { mapTexts } from './earlier-texts';
import type { RecordedRequest } from '../../cassette/exchange';

const LAST_CALL_RULE = /(?:\n\n)?You cannot call tools any more, since all calls but one are used up[^\n]*/;
const ANSWER_TOOL_RULE = /(?:\n\n)?Use the other tools first for what you do not know\.[^\n]*/;

/** Returns true if `recorded` is the form with tools of the last allowed call in `asked`. */
export function isEarlierLastCall(recorded: RecordedRequest, asked: RecordedRequest): boolean {
  if (valueAt(recorded.body, ['tools']) === undefined || valueAt(asked.body, ['tools']) !== undefined)
    return false;
  return (
    LAST_CALL_RULE.test(JSON.stringify(asked.body ?? null)) && describeCall(recorded) === describeCall(asked)
  );
}

/**
 * Returns the model, the instructions, the first message and the number of repairs. Other messages cannot be compared,
 * because some providers get earlier tool calls as text if a request has no tools.
 */
function describeCall({ body, ...target }: RecordedRequest): string {
  const plain = mapTexts(body, (text) => text.replace(LAST_CALL_RULE, '').replace(ANSWER_TOOL_RULE, ''));
  const messages = [valueAt(plain, ['messages']) ?? valueAt(plain, ['input'])].flat();
  const opening = messages.slice(
    0,
    messages.findIndex((message) => valueAt(message, ['role']) === 'user') + 1,
  );
  const [model = null, system = null] = ['model', 'system'].map((field) => valueAt(plain, [field]));
  const repairs = JSON.stringify(messages).split('Your last answer was ').length;
  return canonicalJson([target, model, system, opening, repairs]);
}
