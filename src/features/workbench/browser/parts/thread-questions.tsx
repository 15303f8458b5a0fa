import type { JSX } from 'preact';
import type { InboxItem } from '../../../../client/task/inbox';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { QuestionCards } from './question-cards';

const UNDOS_INTERVAL = 5000;

interface ThreadQuestionsProps {
  readonly questions: readonly InboxItem[];
  readonly onAnswer: () => void;
}

interface ParkedUndosProps {
  readonly threadKey: string;
  /** The questions that already have a card. */
  readonly shown: readonly InboxItem[];
}

/** The failed undos of a thread. Their turns may be replaced, so no message shows them. */
export function ParkedUndos({ threadKey: key, shown }: ParkedUndosProps): JSX.Element {
  const { value = [], reload } = usePolled(() => call('parkedUndos', { key }), key, UNDOS_INTERVAL);
  const undos = value.filter(
    ({ task, step }) => !shown.some((one) => one.task === task && one.step === step),
  );
  return <ThreadQuestions questions={undos} onAnswer={reload} />;
}

/** The open questions of a turn or a job. */
export function ThreadQuestions({ questions, onAnswer }: ThreadQuestionsProps): JSX.Element {
  return <QuestionCards cards={questions.map(({ card }) => card)} onAnswer={onAnswer} />;
}
