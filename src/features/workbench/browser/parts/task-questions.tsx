import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { hashWait } from '../../../../core/cards/describe-question';
import type { TaskState } from '../../../../core/event-log/state';
import type { Question } from '../../../../core/task/details';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { Failure } from './failure';
import { QuestionCards } from './question-cards';

interface TaskQuestionsProps {
  readonly id: string;
  readonly state: TaskState;
  /** The open questions of `state`. */
  readonly questions: readonly Question[];
}

/** A step can ask an equal question again, and other steps add to the earlier calls. */
const INTERVAL = 5000;

/** The cards of a task whose log the page follows. */
export function TaskQuestions({ id, state, questions }: TaskQuestionsProps): JSX.Element {
  const open = questions.map((wait) => `${wait.step} ${hashWait({ state, wait })}`);
  const { value, error, reload } = usePolled(
    async () => (open.length === 0 ? [] : (await call('cards', { id })).cards),
    `${id} ${open.join()}`,
    INTERVAL,
  );
  // The other cards stay while those of a changed state are read.
  const kept = useRef(value);
  if (value !== undefined) kept.current = value;
  const cards = kept.current?.filter(({ step, hash }) => open.includes(`${step} ${hash}`)) ?? [];
  return (
    <>
      {error !== undefined && <Failure failure={error} />}
      <QuestionCards cards={cards} onAnswer={reload} />
    </>
  );
}
