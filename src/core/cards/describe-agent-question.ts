/** Describes a question that an agent has asked, or that Cadre has asked for a model agent. */
import { PERSON } from '../naming/names';
import { readPurpose } from '../task/question-purpose';
import { listBrowserCalls } from '../thread/browser-calls';
import { parseJson, valueAt } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import type { CardAnswer, CardDetail } from './card';
import { describeToolApproval } from './describe-tool-approval';
import type { CardText, WaitFacts } from './wait-facts';

/** Matches the question of `models/rules/ask-about-work.ts`: its title, and its reasons. */
const WORK_QUESTION = /^(Is the work of \S+ complete\?) (.*) Answer "keep" to accept the work as it is,/s;

const REPORTED = [
  'The result of a write only says that it has failed.',
  'Read their results: a call that reports a failure may still have changed something.',
] as const;

const WORK_ANSWERS: readonly CardAnswer[] = [
  {
    answer: 'keep',
    label: 'Keep the work',
    effect:
      "The step completes with the agent's answer. The calls that did not complete are not tried again.",
  },
  {
    answer: 'continue',
    label: 'Send it back',
    effect: 'The agent reads your note and continues its work. Say in the note what is missing.',
  },
  {
    answer: 'undo',
    label: 'Undo the task',
    effect: 'The step fails, and the task undoes the calls that can be undone. Other effects stay.',
  },
];

const WORK_DETAILS = {
  open: 'Calls that did not complete',
  moreOpen: 'Number of further such calls',
  later: 'Calls that completed afterwards',
  answer: "The agent's answer, which may be wrong",
} as const;

export function describeAgentQuestion(facts: WaitFacts<'question'>): CardText {
  const { wait, about, call } = facts;
  const purpose = readPurpose(wait);
  if (purpose === 'toolApproval') return describeToolApproval(facts);
  if (purpose === 'browserCalls') return describeBrowserCalls(facts);
  const [, title, reason] =
    (wait.name.startsWith('unfinished-work') && WORK_QUESTION.exec(wait.question)) || [];
  if (title !== undefined && reason !== undefined) {
    const answers = WORK_ANSWERS.filter(({ answer }) => wait.options?.includes(answer));
    return { title, warnings: [reason.replace(...REPORTED)], details: listWorkDetails(about), answers };
  }
  const expiry =
    wait.until === undefined
      ? []
      : ['Without an answer in time, the question expires, and the task may fail.'];
  const asker = call.name === PERSON ? 'The task' : `The agent ${call.name}`;
  return {
    title: wait.question,
    reasons: [`${asker} asks this question, and continues with your answer.`, ...expiry],
    details: about === undefined ? [] : [{ label: 'About', value: about }],
    ...omitUndefined({ answers: wait.options?.map((answer) => ({ answer, label: answer })) }),
  };
}

function listWorkDetails(about: unknown): CardDetail[] {
  return Object.entries(WORK_DETAILS).flatMap(([field, label]) => {
    const value = valueAt(about, [field]);
    const isEmpty = value === undefined || (Array.isArray(value) && value.length === 0);
    return isEmpty ? [] : [{ label, value: Array.isArray(value) ? value.map(parseCall) : value }];
  });
}

/** The question has the input and the result as JSON, which may be cut. */
function parseCall(call: unknown): unknown {
  const parse = (field: string): unknown => {
    const text = valueAt(call, [field]);
    return typeof text === 'string' ? parseJson(text, text) : text;
  };
  return omitUndefined({ tool: valueAt(call, ['tool']), input: parse('input'), result: parse('result') });
}

function describeBrowserCalls({ wait, about }: WaitFacts<'question'>): CardText {
  const calls = listBrowserCalls({ ...wait, about });
  return {
    title: wait.question,
    warnings: ["The user's browser usually answers this. The model takes your answer for the real output."],
    details:
      about === undefined
        ? []
        : [{ label: calls.length === 1 ? 'Call' : 'Calls', value: valueAt(about, ['calls']) }],
  };
}
