/** A question or decision for a person, with everything that the answer depends on. */
import type { JSX } from 'preact';
import { hashChanges } from '../../../../core/delegation/acceptance';
import { isTaskFull } from '../../../../core/delegation/full-task';
import { TIMED_UNDO_ADVICE, mayBeOutage } from '../../../../core/saga/failed-undos';
import {
  type Question,
  formatSpecialWait,
  formatUndoProblem,
  shortHash,
} from '../../../../core/task/details';
import { ANSWERS } from '../../../../core/task/approval';
import type { Resolution } from '../../../../core/saga/compensation-stack';
import { displayAgent, displayMessage, displayStep } from '../../../../core/naming/display-names';
import { type FailureInfo, fixFor } from '../../../../core/errors/failures';
import { call, change } from '../data/call';
import { localTime } from '../data/local-time';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { usePersonName } from '../data/use-person-name';
import { Action } from './action';
import { ChangedCalls } from './changed-calls';
import { Failure } from './failure';
import { Value } from './value';
import { formatWork } from '../../../../core/delegation/call-format';

interface QuestionCardProps {
  readonly task: string;
  readonly question: Question;
  /** Called after an answer was accepted. */
  readonly onAnswer?: () => void;
}

export function QuestionCard({ task, question, onAnswer }: QuestionCardProps): JSX.Element {
  return (
    <article class="question">
      {question.kind === 'parked' ? (
        <Decision task={task} question={question} onAnswer={onAnswer} />
      ) : (
        <Answer task={task} question={question} onAnswer={onAnswer} />
      )}
    </article>
  );
}

interface AnswerProps {
  readonly task: string;
  readonly question: Exclude<Question, { kind: 'parked' }>;
  readonly onAnswer: (() => void) | undefined;
}

function Answer({ task: id, question, onAnswer }: AnswerProps): JSX.Element {
  const { step, hash } = question;
  const { value: asked, error } = usePolled(() => call('question', { id, step }), `${id} ${step} ${hash}`);
  const [name, setName] = usePersonName();
  const [note, setNote] = useKept(`note ${id} ${step} ${hash}`, '');
  const [text, setText] = useKept(`answer ${id} ${step} ${hash}`, '');
  const options = question.kind === 'approval' ? ANSWERS : question.options;
  const send = async (key: string, answer: string): Promise<void> => {
    await change('answer', key, { id, step, answer, hash, note, by: name });
    setNote('');
    setText('');
    onAnswer?.();
  };
  return (
    <>
      <h2>{question.kind === 'approval' ? `Approve the step ${displayStep(step)}?` : question.question}</h2>
      {asked !== undefined && (
        <p class="faint">
          {asked.agent === step ? displayStep(step) : `${displayStep(step)} (${displayAgent(asked.agent)})`}
          {asked.instruction !== '' && `: ${asked.instruction}`}
        </p>
      )}
      {question.kind === 'question' && <Conditions from={question.from} until={question.until} />}
      {error !== undefined && <Failure failure={error} />}
      {asked?.kind === 'approval' && <Value exact value={asked.input} />}
      {asked?.kind === 'question' && asked.about !== undefined && (
        <Value exact={asked.purpose === 'toolApproval'} value={asked.about} />
      )}
      <div class="fields">
        <label>
          Your name
          <input value={name} maxLength={200} onInput={({ currentTarget }) => setName(currentTarget.value)} />
        </label>
        <label>
          Note, for the log
          <input value={note} maxLength={500} onInput={({ currentTarget }) => setNote(currentTarget.value)} />
        </label>
      </div>
      {options === undefined && (
        <label class="answer">
          Answer
          <textarea rows={3} value={text} onInput={({ currentTarget }) => setText(currentTarget.value)} />
        </label>
      )}
      <div class="actions">
        {/* The person must have seen what the answer is about. */}
        {(options ?? [text]).map((option, index) => (
          <Action
            key={index}
            disabled={asked === undefined || option.trim() === ''}
            {...(question.kind === 'question' && options !== undefined
              ? {}
              : index === 0
                ? { kind: 'primary' }
                : {})}
            subject={`${id} ${step} ${hash} ${index}`}
            run={(key) => send(key, option)}
          >
            {options === undefined ? 'Send the answer' : labelOf(option, question.kind)}
          </Action>
        ))}
        <span class="faint">
          {question.kind === 'approval' ? 'input' : 'question'} {shortHash(hash)}
        </span>
      </div>
    </>
  );
}

interface ConditionsProps {
  readonly from: readonly string[] | undefined;
  readonly until: number | undefined;
}

/** Who may answer, and until when. */
function Conditions({ from, until }: ConditionsProps): JSX.Element | null {
  if (from === undefined && until === undefined) return null;
  return (
    <p class="warning">
      {from !== undefined && `Only ${from.join(', ')} may answer. `}
      {until !== undefined && `The answer is needed by ${localTime(until)}.`}
    </p>
  );
}

function labelOf(option: string, kind: Question['kind']): string {
  if (kind !== 'approval') return option;
  return option === 'yes' ? 'Approve' : 'Refuse';
}

interface DecisionProps {
  readonly task: string;
  readonly question: Question & { readonly kind: 'parked' };
  readonly onAnswer: (() => void) | undefined;
}

const MEANINGS: Readonly<Record<Resolution, readonly [string, string]>> = {
  retry: ['Try again', 'with new attempts'],
  skip: ['Skip', 'continue without it'],
  fail: ['Fail', 'it had no effect: undo the steps before it'],
  release: ['Release', 'start the waiting writes, which the undo may overwrite'],
  accept: ['Accept', 'continue with the recorded results'],
};

/** Returns the label of a decision and its meaning. */
function describeDecision(how: Resolution, failure: FailureInfo): readonly [string, string] {
  if (how === 'skip' && isTaskFull(failure)) return ['Keep the work', 'end without a result'];
  if (how === 'fail' && formatSpecialWait(failure) !== undefined) return ['Fail', 'undo its calls'];
  return MEANINGS[how];
}

function Decision({ task: id, question, onAnswer }: DecisionProps): JSX.Element {
  const { step, failure, undoing, answers } = question;
  const [note, setNote] = useKept(`note ${id} ${step}`, '');
  const hash = answers.includes('accept') ? hashChanges(failure) : '';
  const { value: changed, error } = usePolled(
    async () => (hash === '' ? [] : call('changedCalls', { id })),
    `${id} ${step} ${hash}`,
  );
  const decide = async (key: string, how: Resolution): Promise<void> => {
    await (how === 'accept'
      ? change('accept', key, { id, step, hash, note })
      : change('resolve', key, { id, step, how, note }));
    setNote('');
    onAnswer?.();
  };
  const fix = fixFor(failure.type, { task: id, step });
  const problem = formatSpecialWait(failure) ?? 'has run out of attempts';
  const calls = changed?.filter(({ caller }) => caller === step) ?? [];
  const title = question.isSave
    ? `The task cannot ${undoing ? 'take back' : 'save'} its knowledge`
    : `${formatWork(step, question.replaced)} ${undoing ? formatUndoProblem(failure) : problem}`;
  return (
    <>
      <h2>{title}</h2>
      <Failure failure={{ ...failure, message: displayMessage(failure.message, id), fix }} />
      {error !== undefined && <Failure failure={error} />}
      <ChangedCalls calls={calls} />
      {undoing && !question.isSave && mayBeOutage(failure) && <p>{TIMED_UNDO_ADVICE}</p>}
      <label>
        Note, for the log
        <input value={note} maxLength={500} onInput={({ currentTarget }) => setNote(currentTarget.value)} />
      </label>
      <div class="actions">
        {answers.map((how) => {
          const [label, meaning] = describeDecision(how, failure);
          const lacksNote = how !== 'retry' && note.trim() === '';
          // The person must have seen the changes.
          const lacksCalls = how === 'accept' && calls.length === 0;
          return (
            <Action
              key={how}
              subject={`${id} ${step} ${hash} ${how}`}
              run={(key) => decide(key, how)}
              disabled={lacksNote || lacksCalls}
            >
              {label} <small>{meaning}</small>
            </Action>
          );
        })}
      </div>
      <p class="faint">
        {!undoing && !question.isSave && 'If you try again, the effects of earlier attempts stay. '}
        Everything but another try needs a note that says why.
      </p>
    </>
  );
}
