import type { JSX } from 'preact';
import type { InboxItem } from '../../../../client/task/inbox';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { QuestionCard } from './question-card';

const UNDOS_INTERVAL = 5000;

interface ThreadQuestionsProps {
  readonly questions: readonly InboxItem[];
  readonly onAnswer: () => void;
}

/** The failed undos of a thread. Their turns may be replaced, so no message shows them. */
export function ParkedUndos({ threadKey: key }: { readonly threadKey: string }): JSX.Element {
  const { value = [], reload } = usePolled(() => call('parkedUndos', { key }), key, UNDOS_INTERVAL);
  return <ThreadQuestions questions={value} onAnswer={reload} />;
}

/** The open questions of a turn or a job. */
export function ThreadQuestions({ questions, onAnswer }: ThreadQuestionsProps): JSX.Element {
  return (
    <>
      {questions.map(
        (item) =>
          item.kind !== 'blocksQueue' && (
            <QuestionCard
              key={`${item.task} ${item.step} ${item.kind} ${item.since}`}
              task={item.task}
              question={item}
              onAnswer={onAnswer}
            />
          ),
      )}
    </>
  );
}
