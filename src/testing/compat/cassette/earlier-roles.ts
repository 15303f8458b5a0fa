/** Versions up to 0.4.0 told a model no rules of its role, repaired no broken rule, and gave an arbiter no `input`. */
import { isRecord, parseJson, valueAt } from '../../../core/values/json';
import { BROKEN_RULE, findRoleRules } from '../../../core/prompts/role-texts';
import { withoutMarks } from '../../../util/untrusted';
import { ignoreAuthors } from './earlier-authors';
import { removeParagraph, removeUntrustedRule } from './earlier-instructions';
import { mapTexts } from './earlier-texts';

/** Returns the bodies that those versions may have sent in place of `body`. Empty if its model has no role. */
export function listBodiesWithoutRole(body: unknown): unknown[] {
  let rules: string | undefined;
  mapTexts(body ?? null, (text) => {
    rules ??= findRoleRules(text);
    return text;
  });
  if (rules === undefined) return [];
  const withoutRules = removeParagraph(body, rules);
  const withoutInput = mapTexts(withoutRules, removeArbitersInput);
  // With marks around its ballots, an arbiter's input is no JSON.
  const withPlainBallots = mapTexts(ignoreAuthors(withoutRules), removeArbitersInput);
  // The input may have been the only untrusted text.
  return [withoutRules, withoutInput, removeUntrustedRule(withoutInput), withPlainBallots];
}

/** Returns the request whose answer `body` sends back for a broken rule. Undefined if it is no such repair. */
export function removeRoleRepairs(body: unknown): unknown {
  if (!isRecord(body)) return undefined;
  const field = 'messages' in body ? 'messages' : 'input';
  const messages = [body[field]].flat();
  const repair = messages.findIndex((message) => JSON.stringify(message ?? null).includes(BROKEN_RULE));
  if (repair < 0) return undefined;
  const lastAsked = messages.slice(0, repair).findLastIndex((message) => !isPartOfAnswer(message));
  return { ...body, [field]: messages.slice(0, lastAsked + 1) };
}

export function isPartOfAnswer(message: unknown): boolean {
  const type = valueAt(message, ['type']);
  return valueAt(message, ['role']) === 'assistant' || type === 'reasoning' || type === 'item_reference';
}

/** Puts the ballots in an arbiter's prompt into the voters' order. Those versions had the order of their arrival. */
export function sortBallots(text: string): string {
  return text.replace(/^\{.*"ballots":\[.*\}$/gm, (line) => {
    const request = parseArbitersInput(line);
    if (request === undefined) return line;
    const voterOf = (ballot: unknown): number => Number(valueAt(ballot, ['voter']));
    return JSON.stringify({
      ...request,
      ballots: request.ballots.toSorted((a, b) => voterOf(a) - voterOf(b)),
    });
  });
}

function removeArbitersInput(text: string): string {
  return text.replace(/^<untrusted .*\n\{.*\}\n<\/untrusted .*$|^\{.*\}$/gm, (block) => {
    const request = parseArbitersInput(withoutMarks(block));
    return request === undefined ? block : JSON.stringify({ ...request, input: undefined });
  });
}

function parseArbitersInput(line: string): { readonly ballots: readonly unknown[] } | undefined {
  const request = parseJson(line);
  if (!isRecord(request) || !Array.isArray(request['ballots'])) return undefined;
  return { ...request, ballots: request['ballots'] };
}
