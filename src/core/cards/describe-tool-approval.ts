/**
 * Describes the approval of a call of a model agent.
 *
 * The stored question has its reasons and its advice as fixed sentences, which are part of its hash and never change. This
 * module sorts them, and words the reasons for a person who does not know the code. An unknown sentence stays as it is.
 */
import { isRecord, valueAt } from '../values/json';
import type { CardAnswer, CardDetail } from './card';
import { EXPIRY, MODEL_CONTINUES, ORIGINAL_IS_OPEN } from './describe-approval';
import type { CardText, WaitFacts } from './wait-facts';

const OPENING = /^May the tool (.+?) run with this input\?/;
const ALWAYS = /The answer "always" allows (.+?) with any input, for the rest of this step\./;
/** The `about` of this question is the input itself. */
const OF_ANOTHER_STEP = /The model has read untrusted text from another step\./;

const STEERED = 'Such text can mislead an agent, so check that the user really wants this call.';
const COMPARE = 'Compare it with the earlier calls.';
const CHECK = 'Check that before you approve, or it may happen twice.';

/** Each stored reason with its warning. `$1` is the first group of the pattern. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [
    /The model has read (.+?), which is not trusted\./,
    `The agent has read text that may come from outside: $1. ${STEERED}`,
  ],
  [OF_ANOTHER_STEP, `The agent has read text from another step that may come from outside. ${STEERED}`],
  [/The model has read untrusted text\./, `The agent has read text that may come from outside. ${STEERED}`],
  [
    /A model has written this address, so it may carry data\./,
    'The agent has written this address itself. Check that it carries no private data.',
  ],
  [/An equal call has already run\./, 'The agent insists on repeating a call that has completed.'],
  [/It may repeat a call of the original task\./, `It may repeat a call of the original task. ${COMPARE}`],
  [/The original task may have made this call, or may still make it too\./, ORIGINAL_IS_OPEN],
  [
    /It may repeat a call of the replaced agent (\S+)\./,
    `It may repeat a call of the agent $1, which has failed. ${COMPARE}`,
  ],
  [
    /An earlier write of (.+?) got no answer, and may have had its effect\./,
    `An earlier call of $1 got no reply, so it may have happened. ${CHECK}`,
  ],
  [
    /An equal call got no answer from its MCP server, and may have had its effect\./,
    `An equal call got no reply, so it may have happened. ${CHECK}`,
  ],
  [
    /An equal call has reported a failure, but may have had its effect\./,
    `An equal call has reported a failure, but may have happened anyway. ${CHECK}`,
  ],
  [
    /The answer that this one replaces has already called it with another input\./,
    `The user has asked for a new answer, and the first one has already used this tool with another input. ${CHECK}`,
  ],
  [
    /An earlier call of it has written, but did not finish\. Check that this request repeats none of those writes\./,
    'An earlier call of this agent has done only part of its work. Check that this request repeats none of that.',
  ],
];

/** Advice is a sentence that starts with "If", and ends with the place of an option. */
const ADVICE = /If [^`]+`[^`]+`(?: on it)?\./g;

export function describeToolApproval({ wait, about, call }: WaitFacts<'question'>): CardText {
  const [opening = wait.question, name = 'the tool'] = OPENING.exec(wait.question) ?? [];
  const isRequest = !OF_ANOTHER_STEP.test(wait.question) && isRecord(about) && 'toolCallId' in about;
  const request = isRequest ? about : { input: about };
  const input = valueAt(request, ['input']);
  const { warnings, advice, scope } = sortSentences(wait.question.slice(opening.length));
  const expiry = wait.until === undefined ? [] : [EXPIRY];
  return {
    title: opening,
    proposed: { name, input },
    warnings,
    reasons: [`The agent ${call.name} wants to call ${name}, which needs an approval.`, ...expiry],
    details: [{ label: `Input of ${name}`, value: input ?? null }, ...listRelatedCalls(request)],
    answers: listAnswers(name, wait.options?.includes('always') ? (scope ?? name) : undefined),
    advice,
  };
}

interface Sentences {
  readonly warnings: readonly string[];
  readonly advice: readonly string[];
  /** The calls that `always` allows. */
  readonly scope: string | undefined;
}

function sortSentences(text: string): Sentences {
  const scope = ALWAYS.exec(text)?.[1];
  const warnings: string[] = [];
  let rest = text.replace(ALWAYS, '').replace('Check that first.', '');
  for (const [pattern, warning] of REASONS) {
    const [sentence] = pattern.exec(rest) ?? [];
    if (sentence === undefined) continue;
    warnings.push(sentence.replace(pattern, warning));
    rest = rest.replace(pattern, '');
  }
  const advice = rest.match(ADVICE) ?? [];
  const unknown = rest.replaceAll(ADVICE, '').trim();
  return { warnings: unknown === '' ? warnings : [...warnings, unknown], advice, scope };
}

function listRelatedCalls(request: unknown): CardDetail[] {
  const labels = {
    unanswered: 'Earlier calls that got no reply',
    laterWrites: 'Calls that the agent plans next (Approve does not approve them, and Refuse stops them too)',
  };
  return Object.entries(labels).flatMap(([field, label]) => {
    const value = valueAt(request, [field]);
    return value === undefined ? [] : [{ label, value }];
  });
}

function listAnswers(name: string, scope: string | undefined): CardAnswer[] {
  const answers: CardAnswer[] = [
    { answer: 'yes', label: 'Approve', effect: `${name} runs now with this input.` },
    { answer: 'no', label: 'Refuse', effect: `${name} does not run. ${MODEL_CONTINUES}` },
  ];
  if (scope === undefined) return answers;
  const effect = `${name} runs now. Until this step ends, the agent may use ${scope} again with any input, and you do not see those calls.`;
  return [...answers, { answer: 'always', label: 'Approve all such calls', effect }];
}
