/** A question or decision for a person, with everything that the answer depends on. */
import { type JSX, createContext } from 'preact';
import { useContext, useId, useRef } from 'preact/hooks';
import type { CardAnswer, QuestionCard as Card } from '../../../../core/cards/card';
import { NAME_MAXIMUM_LENGTH, NOTE_MAXIMUM_LENGTH } from '../../../../core/task/approval';
import { shortHash } from '../../../../core/task/details';
import { PageError, change } from '../data/call';
import { useKept } from '../data/use-kept';
import { usePersonName } from '../data/use-person-name';
import { Action } from './action';
import { Advice, CardBody } from './card-body';

/** The name from `authorize` in a mounted inbox. The workbench asks for a name instead. */
export const SignedIn = createContext<string | undefined>(undefined);

/** The end of a card on this page. */
export interface CardEnding {
  /** False if the card had ended before, so that the person's answer did not count. */
  readonly hasCounted: boolean;
  readonly text: string;
}

interface QuestionCardProps {
  readonly card: Card;
  readonly onEnd: (ending: CardEnding) => void;
}

/** Returns a text that identifies the card as the person sees it. */
export function identifyCard({ task, step, hash, since }: Card): string {
  return `${task} ${step} ${hash} ${since}`;
}

export function QuestionCard({ card, onEnd }: QuestionCardProps): JSX.Element {
  const { task, step, hash, since, kind, from, answers } = card;
  const subject = identifyCard(card);
  const signedIn = useContext(SignedIn);
  const [name, setName] = usePersonName();
  const [note, setNote] = useKept(`note ${subject}`, '');
  const [text, setText] = useKept(`answer ${subject}`, '');
  const noteField = useRef<HTMLInputElement>(null);
  const mayAnswer = signedIn === undefined || from?.includes(signedIn) !== false;

  const send = async (key: string, { answer, label, needsNote }: CardAnswer): Promise<void> => {
    // A disabled button would leave a retry as the only answer at hand, and that may pay twice.
    if (needsNote && note.trim() === '') {
      noteField.current?.focus();
      throw new PageError({
        type: 'InputInvalid',
        message: `Write a note that says why, and choose "${label}" again.`,
      });
    }
    try {
      await change('answer', key, { task, step, hash, since, answer, note, by: name });
    } catch (error) {
      if (!(error instanceof PageError) || error.type !== 'NotAsked') throw error;
      return onEnd({ hasCounted: false, text: `${error.message}.` });
    }
    setNote('');
    setText('');
    onEnd({
      hasCounted: true,
      text: answers === undefined ? 'You have answered.' : `You have chosen "${label}".`,
    });
  };

  return (
    <article class="question" aria-label={card.title}>
      <CardBody card={card} />
      {answers === undefined && (
        <label class="answer">
          Answer
          <textarea rows={3} value={text} onInput={({ currentTarget }) => setText(currentTarget.value)} />
        </label>
      )}
      {kind !== 'blocksQueue' && answers?.length !== 0 && (
        <div class="fields">
          {signedIn === undefined && (
            <label>
              Your name
              <input
                value={name}
                maxLength={NAME_MAXIMUM_LENGTH}
                onInput={({ currentTarget }) => setName(currentTarget.value)}
              />
            </label>
          )}
          <label>
            Note, for the log
            <input
              ref={noteField}
              value={note}
              maxLength={NOTE_MAXIMUM_LENGTH}
              onInput={({ currentTarget }) => setNote(currentTarget.value)}
            />
          </label>
        </div>
      )}
      <Answers
        answers={answers ?? [{ answer: text, label: 'Send the answer' }]}
        subject={subject}
        isDisabled={({ answer }) => !mayAnswer || answer.trim() === ''}
        send={send}
      />
      {signedIn === undefined && kind !== 'blocksQueue' && (
        <p class="faint">
          {kind === 'approval' ? 'input' : 'question'} {shortHash(hash)}
        </p>
      )}
      <Advice card={card} />
    </article>
  );
}

interface AnswersProps {
  readonly answers: readonly CardAnswer[];
  readonly subject: string;
  readonly isDisabled?: (answer: CardAnswer) => boolean;
  readonly send: (idempotencyKey: string, answer: CardAnswer) => Promise<void>;
}

/** One button per answer, next to its effect. No answer is emphasised, because the card cannot know the right one. */
export function Answers({ answers, subject, isDisabled, send }: AnswersProps): JSX.Element {
  const id = useId();
  const hasEffects = answers.some(({ effect }) => effect !== undefined);
  return (
    <div class={hasEffects ? 'actions answers' : 'actions'}>
      {answers.map((one, index) => (
        <div key={index}>
          <Action
            subject={`${subject} ${index}`}
            disabled={isDisabled?.(one) === true}
            {...(hasEffects && { describedBy: `${id}-${index}` })}
            run={(key) => send(key, one)}
          >
            {one.label}
          </Action>
          {hasEffects && (
            <span class="effect" id={`${id}-${index}`}>
              {one.effect}
              {one.needsNote && <span class="faint"> Needs a note that says why.</span>}
            </span>
          )}
        </div>
      ))}
    </div>
  );
}
