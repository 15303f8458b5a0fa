import type { JSX } from 'preact';
import { taskPath } from '../data/route';
import { Link } from '../parts/link';
import { GoalTitle } from '../parts/task-title';
import { WaitingList } from '../parts/waiting-list';

const INTERVAL = 3000;

export function InboxView(): JSX.Element {
  return (
    <main class="inbox">
      <header class="head">
        <h1>Waiting for you</h1>
      </header>
      <WaitingList
        interval={INTERVAL}
        link={({ task, goal }) => (
          <Link to={taskPath(task)}>
            <GoalTitle goal={goal || task} />
          </Link>
        )}
      />
    </main>
  );
}
