/** Makes the card of anything that waits for a person. Every page, command and hook shows this card. */
import type { StepEffect } from '../delegation/step-effect';
import { stepState } from '../event-log/state';
import { kebabCase } from '../text/kebab-case';
import { truncate } from '../text/one-line';
import { hashParking } from '../task/bulk-retry';
import type { TaskContext } from '../task/task-scope';
import { inputHash } from '../task/approval';
import { assertNever, canonicalJson } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import type { CardCall, QuestionCard } from './card';
import { describeAgentQuestion } from './describe-agent-question';
import { describeApproval } from './describe-approval';
import { describeParked } from './describe-parked';
import type { CardText, LoadedCall, LoadedEffect, WaitFacts } from './wait-facts';

/** The `step` in the card of a terminated task that blocks its queue. */
export const QUEUE_STEP = 'queue';

const GOAL_LENGTH = 300;
const VALUE_LENGTH = 1000;
const SECRET_FIELD =
  /token|secret|passw|credential|cookie|jwt|bearer|authorization|session|(api|access|private).?key/i;

const BLOCKS_QUEUE: CardText = {
  title: 'The task was terminated, and blocks its queue',
  reasons: ['Its work may be half done, so the later tasks of its queue wait.'],
  answers: [
    {
      answer: 'resume',
      label: 'Complete or undo its steps',
      effect:
        'The task is undone, or completed if it has passed its point of no return. The queue then continues.',
    },
  ],
};

const UNREADABLE = 'The data of this question cannot be read, so it cannot be answered here.';

export function describeQuestion(facts: WaitFacts): QuestionCard {
  const { task, state, wait, since, owner, original, unreadable, earlier } = facts;
  const { effects = [], omitted = 0 } = earlier ?? {};
  const {
    title,
    proposed,
    warnings = [],
    reasons = [],
    details = [],
    advice = [],
    answers,
  } = describeKind(facts);
  const step = wait.kind === 'blocksQueue' ? QUEUE_STEP : wait.step;
  const earlierCalls = effects.map((effect) => toCardCall(effect, proposed));
  const repeated = effects.findLast((one) => isEqual(one, proposed) && isStanding(one));
  const isBlind = unreadable !== undefined && wait.kind !== 'parked';
  const hasContext = Object.keys(state.context ?? {}).length > 0;
  return {
    kind: wait.kind,
    task,
    step,
    hash: hashWait(facts),
    since,
    link: `?task=${encodeURIComponent(task)}&step=${encodeURIComponent(step)}`,
    title,
    goal: truncate(state.goal, GOAL_LENGTH),
    ...omitUndefined({ tenant: state.tenant, owner }),
    ...(hasContext && { context: hideSecrets(state.context as TaskContext) }),
    warnings: [
      ...(isBlind ? [UNREADABLE] : []),
      ...(original === undefined ? [] : [describeFork(original)]),
      ...warnings,
      ...(earlier === undefined ? ['The earlier calls of this task cannot be read at the moment.'] : []),
      ...(repeated === undefined ? [] : [describeRepeat(repeated)]),
    ],
    reasons,
    details: isBlind ? [] : details,
    earlierCalls,
    omittedCalls: omitted,
    ...omitUndefined({ answers: isBlind ? [] : answers }),
    ...describeConditions(facts),
    advice: unreadable === undefined ? advice : [unreadable, ...advice],
  };
}

function describeKind(facts: WaitFacts): CardText {
  const { wait } = facts;
  switch (wait.kind) {
    case 'approval':
      return describeApproval({ ...facts, wait });
    case 'question':
      return describeAgentQuestion({ ...facts, wait });
    case 'parked':
      return describeParked({ ...facts, wait });
    case 'blocksQueue':
      return BLOCKS_QUEUE;
    default:
      return assertNever(wait);
  }
}

/** Returns the `hash` of a wait's card. */
export function hashWait({ state, wait }: Pick<WaitFacts, 'state' | 'wait'>): string {
  if (wait.kind === 'blocksQueue') return inputHash([QUEUE_STEP, state.root]);
  return wait.kind === 'parked' ? hashParking(state, wait) : wait.hash;
}

function describeConditions({ state, wait }: WaitFacts): Pick<QuestionCard, 'from' | 'until'> {
  if (wait.kind === 'question') return omitUndefined({ from: wait.from, until: wait.until });
  const now = stepState(state, wait.step);
  return wait.kind === 'approval' && now.kind === 'awaitingApproval'
    ? omitUndefined({ until: now.until })
    : {};
}

function describeFork(original: string): string {
  return `This task is a fork: a second run of the task ${original}. It is no test, so its calls have real effects.`;
}

function describeRepeat({ name, originalTask }: LoadedEffect): string {
  const place = originalTask === undefined ? '' : ' in the original task';
  return `${name} has already run with this input${place}. If you approve, it runs a second time.`;
}

function isStanding({ outcome, undo }: StepEffect): boolean {
  return outcome === 'completed' && undo !== 'undone';
}

function isEqual(earlier: LoadedCall, proposed: LoadedCall | undefined): boolean {
  if (proposed?.input === undefined || earlier.input === undefined) return false;
  const isSameTool = kebabCase(earlier.name) === kebabCase(proposed.name);
  return isSameTool && canonicalJson(earlier.input) === canonicalJson(proposed.input);
}

function toCardCall(effect: LoadedEffect, proposed: LoadedCall | undefined): CardCall {
  const { name, input, result, originalTask } = effect;
  return {
    name,
    outcome: describeOutcome(effect),
    ...omitUndefined({ input: cutValue(input), result: cutValue(result), originalTask }),
    ...(isEqual(effect, proposed) && { isEqual: true }),
  };
}

function describeOutcome({ outcome, undo, originalTask }: LoadedEffect): string {
  if (undo === 'undone') return 'undone';
  switch (outcome) {
    case 'completed':
      if (originalTask !== undefined) return 'done, and no answer here undoes it';
      return undo === 'undoable' ? 'done, and can be undone' : 'done';
    case 'threw':
      return 'failed, but may have had an effect';
    case 'interrupted':
      return 'interrupted, but may have had an effect';
    case 'running':
      return 'still running';
    default:
      return assertNever(outcome);
  }
}

function cutValue(value: unknown): unknown {
  if (value === undefined) return undefined;
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return text.length <= VALUE_LENGTH ? value : truncate(text, VALUE_LENGTH);
}

/** Applications pass credentials to their tools in the context, and staff must not read those. */
function hideSecrets(context: TaskContext): TaskContext {
  const hide = (field: string, value: unknown): unknown => (SECRET_FIELD.test(field) ? '(hidden)' : value);
  return JSON.parse(JSON.stringify(context, hide)) as TaskContext;
}
