/** A list of cards. A card that the person has answered leaves a line with the outcome, also if another person was first. */
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { QuestionCard as Card } from '../../../../core/cards/card';
import { oneLine } from '../../../../core/text/one-line';
import { type CardEnding, QuestionCard, identifyCard } from './question-card';

interface QuestionCardsProps {
  readonly cards: readonly Card[];
  /** Called after a card has ended. */
  readonly onAnswer: () => void;
  /** Returns the line above a card. A list with such lines also confirms the answers that have counted. */
  readonly head?: (card: Card) => ComponentChildren;
}

type Ended = CardEnding & { readonly card: Card };

const TITLE_LENGTH = 120;

export function QuestionCards({ cards, onAnswer, head }: QuestionCardsProps): JSX.Element {
  const [ended, setEnded] = useState<ReadonlyMap<string, Ended>>(new Map());
  const all = new Map(cards.map((card) => [identifyCard(card), card]));
  for (const [key, { card }] of ended) all.set(key, card);
  const end = (card: Card, ending: CardEnding): void => {
    setEnded((before) => new Map(before).set(identifyCard(card), { ...ending, card }));
    onAnswer();
  };
  const forget = (key: string): void =>
    setEnded((before) => new Map([...before].filter(([one]) => one !== key)));
  return (
    <>
      {[...all]
        .sort(([, a], [, b]) => a.since - b.since)
        .map(([key, card]) => {
          const ending = ended.get(key);
          if (ending?.hasCounted && head === undefined) return null;
          if (ending !== undefined) return <Outcome key={key} ended={ending} onClose={() => forget(key)} />;
          return (
            <section key={key}>
              {head?.(card)}
              <QuestionCard card={card} onEnd={(how) => end(card, how)} />
            </section>
          );
        })}
    </>
  );
}

function Outcome({ ended, onClose }: { readonly ended: Ended; readonly onClose: () => void }): JSX.Element {
  const { hasCounted, text, card } = ended;
  const line = useRef<HTMLDivElement>(null);
  // The focused button is gone, and the next Tab must continue from here.
  useLayoutEffect(() => line.current?.focus(), []);
  return (
    <div ref={line} class={hasCounted ? 'outcome' : 'outcome warning'} role="status" tabIndex={-1}>
      <p>
        <strong>{hasCounted ? text : `Your answer did not count. ${text}`}</strong>
      </p>
      <p class="faint">
        {oneLine(card.goal || card.task, TITLE_LENGTH)} · {oneLine(card.title, TITLE_LENGTH)}
      </p>
      {!hasCounted && (
        <button type="button" class="quiet" onClick={onClose}>
          Close
        </button>
      )}
    </div>
  );
}
