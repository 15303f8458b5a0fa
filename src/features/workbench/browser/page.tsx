/** The page of `cadre ui`. */
import { type JSX, render } from 'preact';
import { useContext } from 'preact/hooks';
import { registerToolNames } from '../../../core/naming/display-names';
import { formatTeamsWithWorkers } from '../../../core/team/format-teams';
import { tokenOfId } from '../../undo/core/selection-undo';
import type { TeamInfo } from '../api';
import { ReportsView } from './changes/reports-view';
import { ChatView } from './chat/chat-view';
import { call, watchToken } from './data/call';
import { watchPointer } from './data/pointer-aim';
import { restoreScrollOnBack, taskPath, useRoute } from './data/route';
import { Team } from './data/team';
import { usePolled } from './data/use-polled';
import { Failure } from './parts/failure';
import { Link } from './parts/link';
import { BatchView } from './views/batch-view';
import { InboxView } from './views/inbox-view';
import { StartView } from './views/start-view';
import { TaskView } from './views/task-view';
import { TasksView } from './views/tasks-view';
import { TeamView } from './views/team-view';
import { ThreadView } from './views/thread-view';
import { ThreadsView } from './views/threads-view';

const TEAM_INTERVAL = 3000;
const FACTS_INTERVAL = 3000;
const WORKERS_INTERVAL = 10_000;
const WAITING_INTERVAL = 5000;

async function readTeam(): Promise<TeamInfo> {
  const team = await call('team');
  registerToolNames(team.toolNames);
  return team;
}

function Page(): JSX.Element {
  const [view = 'tasks', id] = useRoute();
  // The configuration changes with each save under `cadre dev`.
  const { value: team, error } = usePolled(readTeam, 'team', TEAM_INTERVAL);
  const isReconnecting = team !== undefined && error?.type === 'PageServerGone';
  const { value: waiting = 0 } = usePolled(() => call('waiting'), 'waiting', WAITING_INTERVAL);
  document.title = [id, waiting > 0 ? `(${waiting}) Cadre` : 'Cadre'].filter(Boolean).join(' · ');
  return (
    <Team.Provider value={team}>
      <nav aria-label="Workbench">
        <Link to="/" class="brand">
          {team?.cadre ?? 'cadre'}
        </Link>
        <Link to="/chat" current={view === 'chat'}>
          Chat
        </Link>
        <Link to="/" current={view === 'tasks'}>
          Tasks
        </Link>
        <Link to="/threads" current={view === 'threads'}>
          Threads
        </Link>
        <Link to="/inbox" current={view === 'inbox'}>
          Waiting{waiting > 0 && <span class="count">{waiting}</span>}
        </Link>
        <Link to="/reports" current={view === 'reports'}>
          Reports
        </Link>
        <Link to="/team" current={view === 'team'}>
          Team
        </Link>
      </nav>
      {error === undefined && <WorkerWarning />}
      {isReconnecting && (
        <p class="notice" role="status">
          The workbench has lost its server, so this view may be outdated. Reconnecting…
        </p>
      )}
      {/* The views wait for the team, because they keep texts with the names of its tools. */}
      {error === undefined || isReconnecting ? (
        team && <View view={view} id={id} />
      ) : (
        <Failure failure={error} />
      )}
    </Team.Provider>
  );
}

/** Tasks wait if no worker runs, and nothing else on the page would say why. */
function WorkerWarning(): JSX.Element | null {
  const { value: status } = usePolled(() => call('status'), 'status', WORKERS_INTERVAL);
  const workers = status?.workers.kind === 'read' ? status.workers.value : undefined;
  if (workers === undefined || workers.functions || workers.workers.length > 0) return null;
  return <NoWorkerNotice />;
}

function NoWorkerNotice(): JSX.Element {
  const team = useContext(Team);
  const { value: others = [] } = usePolled(() => call('teamsWithWorkers'), 'teams', WORKERS_INTERVAL);
  return (
    <p class="notice" role="status">
      No worker runs{team && ` for the team "${team.cadre}"`}, so tasks wait. Start one with{' '}
      <code>npx --no-install cadre worker</code>.{others.length > 0 && ` ${formatTeamsWithWorkers(others)}`}
    </p>
  );
}

interface ViewProps {
  readonly view: string;
  readonly id: string | undefined;
}

function View({ view, id }: ViewProps): JSX.Element {
  if (view === 'chat') return <ChatView id={id} />;
  if (view === 'inbox') return <InboxView />;
  if (view === 'team') return <TeamView />;
  if (view === 'reports' || (view === 'tasks' && tokenOfId(id ?? ''))) return <ReportsView id={id} />;
  if (view === 'new') return <StartView chosen={id} />;
  if (view === 'threads') return id === undefined ? <ThreadsView /> : <ThreadView key={id} threadKey={id} />;
  return id === undefined ? <TasksView /> : <TaskOrBatch key={taskPath(id)} id={id} />;
}

function TaskOrBatch({ id }: { readonly id: string }): JSX.Element {
  const { value: facts, error, reload } = usePolled(() => call('task', { id }), id, FACTS_INTERVAL);
  if (facts === undefined)
    return error === undefined ? <p class="faint">Reading…</p> : <Failure failure={error} />;
  const { batch } = facts;
  return batch === undefined ? (
    <TaskView id={id} facts={facts} />
  ) : (
    <BatchView id={id} facts={{ ...facts, batch }} onChange={reload} />
  );
}

watchToken();
watchPointer();
restoreScrollOnBack();
const root = document.getElementById('page');
if (root !== null) render(<Page />, root);
