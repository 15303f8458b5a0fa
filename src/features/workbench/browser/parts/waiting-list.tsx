/** One page of everything that waits for a person, over all tasks. The longest wait comes first. */
import type { ComponentChildren, JSX } from 'preact';
import type { WaitingCursor } from '../../../../client/task/list-waiting';
import type { QuestionCard } from '../../../../core/cards/card';
import { countOf } from '../../../../core/text/count-of';
import { duration } from '../../../../format/units';
import { call } from '../data/call';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { Failure } from './failure';
import { QuestionCards } from './question-cards';

interface WaitingListProps {
  /** Time between two reads, in ms. */
  readonly interval: number;
  /** Returns the link above a card. */
  readonly link: (card: QuestionCard) => ComponentChildren;
}

export function WaitingList({ interval, link }: WaitingListProps): JSX.Element {
  // The cursors of the pages after the first one, up to the current page.
  const [cursors, setCursors] = useKept<readonly WaitingCursor[]>('inbox pages', []);
  const cursor = cursors.at(-1);
  const key = JSON.stringify(cursors);
  const { value, error, reload } = usePolled(
    () => call('inbox', { ...(cursor && { cursor }) }),
    key,
    interval,
  );
  const { cards = [], next, unreadable = 0 } = value ?? {};
  const turn = (pages: readonly WaitingCursor[]): void => {
    setCursors(pages);
    scrollTo(0, 0);
  };
  const isWhole = cursor === undefined && next === undefined;
  return (
    <>
      {error !== undefined && <Failure failure={error} />}
      {value === undefined && error === undefined && <p class="faint">Reading…</p>}
      {unreadable > 0 && (
        <p class="warning">
          {countOf(unreadable, 'waiting task')} cannot be read. Tell the team's developers.
        </p>
      )}
      <QuestionCards
        key={key}
        cards={cards}
        onAnswer={reload}
        head={(card) => <CardHead card={card}>{link(card)}</CardHead>}
      />
      {value !== undefined && cards.length + unreadable === 0 && (
        <p class="empty">{isWhole ? 'Nothing waits for a person.' : 'Nothing waits on this page.'}</p>
      )}
      <div class="actions">
        {cursor !== undefined && (
          <button type="button" onClick={() => turn(cursors.slice(0, -1))}>
            Previous page
          </button>
        )}
        {next !== undefined && (
          <button type="button" onClick={() => turn([...cursors, next])}>
            Next page
          </button>
        )}
      </div>
    </>
  );
}

interface CardHeadProps {
  readonly card: QuestionCard;
  readonly children: ComponentChildren;
}

export function CardHead({ card, children }: CardHeadProps): JSX.Element {
  return (
    <p class="trail">
      {children} <span>waits for {duration(Math.max(0, Date.now() - card.since))}</span>
    </p>
  );
}
