/** The page of `inboxHandler`. With `task` in its query, it shows only the cards of that task. */
import { type JSX, render } from 'preact';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { call, callOwnRoute } from '../data/call';
import { watchPointer } from '../data/pointer-aim';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { SignedIn } from '../parts/question-card';
import { QuestionCards } from '../parts/question-cards';
import { CardHead, WaitingList } from '../parts/waiting-list';

/** Each open page costs requests to Temporal, and an app may have many. */
const INTERVAL = 15_000;

function Inbox(): JSX.Element {
  const { value: person, error } = usePolled(() => call('person'), 'person');
  const query = new URLSearchParams(location.search);
  const task = query.get('task');
  return (
    <main class="inbox">
      <header class="head">
        <h1>Waiting for you</h1>
        {person !== undefined && <span class="faint">Signed in as {person.name}</span>}
      </header>
      {error !== undefined && <Failure failure={error} />}
      {person !== undefined && (
        <SignedIn.Provider value={person.name}>
          {task === null ? (
            <WaitingList
              interval={INTERVAL}
              link={(card) => <a href={card.link}>{card.goal || card.task}</a>}
            />
          ) : (
            <LinkedCards id={task} step={query.get('step') ?? undefined} />
          )}
        </SignedIn.Provider>
      )}
    </main>
  );
}

function LinkedCards({ id, step }: { readonly id: string; readonly step: string | undefined }): JSX.Element {
  const { value, error, reload } = usePolled(
    () => call('cards', { id, ...omitUndefined({ step }) }),
    id,
    INTERVAL,
  );
  return (
    <>
      {error !== undefined && <Failure failure={error} />}
      <QuestionCards
        cards={value?.cards ?? []}
        onAnswer={reload}
        head={(card) => <CardHead card={card}>{card.goal}</CardHead>}
      />
      {value?.cards.length === 0 && <p class="empty">{value.closed ?? 'Nothing waits in this task'}.</p>}
      <p>
        <a href={location.pathname}>Show everything that waits</a>
      </p>
    </>
  );
}

callOwnRoute();
watchPointer();
const root = document.getElementById('page');
if (root !== null) render(<Inbox />, root);
