import type { JSX } from 'preact';
import type { InboxItem } from '../../../../client/task/inbox';
import { QuestionCard } from './question-card';

interface ThreadQuestionsProps {
  readonly questions: readonly InboxItem[];
  readonly onAnswer: () => void;
}

/** The open questions of a turn or a job. */
export function ThreadQuestions({ questions, onAnswer }: ThreadQuestionsProps): JSX.Element {
  return (
    <>
      {questions.map(
        (item) =>
          item.kind !== 'blocksQueue' && (
            <QuestionCard
              key={`${item.task} ${item.step} ${item.since}`}
              task={item.task}
              question={item}
              onAnswer={onAnswer}
            />
          ),
      )}
    </>
  );
}
