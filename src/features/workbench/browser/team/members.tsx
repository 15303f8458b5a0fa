/** The team's tasks, and the memories of its agents. */
import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import type { AgentStatus } from '../../../../client/crdt/replicas';
import { countOf } from '../../../../core/text/count-of';
import { displayAgent } from '../../../../core/naming/display-names';
import { call } from '../data/call';
import { localTime } from '../data/local-time';
import { Team } from '../data/team';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { Section } from './section';

const INTERVAL = 10_000;
const DECISIONS_SHOWN = 20;

/** Lists the agents that remember a task, including those of other workers. */
export function Memories(): JSX.Element {
  const { value: agents, error } = usePolled(() => call('agents'), 'agents', INTERVAL);
  return (
    <Section title="Memories">
      {error !== undefined && <Failure failure={error} />}
      {agents?.length === 0 && <p class="faint">No agent remembers a task.</p>}
      <ul class="members">
        {agents?.map((status) => (
          <li key={status.agent}>
            <strong>{displayAgent(status.agent)}</strong>
            <Memory status={status} />
          </li>
        ))}
      </ul>
    </Section>
  );
}

function Memory({ status }: { readonly status: AgentStatus }): JSX.Element {
  const { remembered, decided, decisions } = status;
  const words = `Remembers ${countOf(remembered, 'task')} and ${countOf(decided, 'decision')}`;
  if (decisions.length === 0) return <p>{words}</p>;
  return (
    <details>
      <summary>{words}</summary>
      <ul>
        {decisions
          .slice(-DECISIONS_SHOWN)
          .toReversed()
          .map(({ at, rationale }, index) => (
            <li key={index}>
              {rationale} <span class="faint">{localTime(at)}</span>
            </li>
          ))}
      </ul>
    </details>
  );
}

/** Lists the tasks of the configuration. Each links to its form. */
export function Tasks(): JSX.Element {
  const forms = useContext(Team)?.forms;
  return (
    <Section title="Tasks">
      {forms?.length === 0 && <p class="faint">The configuration has no tasks.</p>}
      <ul class="members">
        {forms?.map(({ name, description }) => (
          <li key={name}>
            <Link to={`/new/${name}`}>
              <strong>{name}</strong>
            </Link>
            <p class="faint">{description}</p>
          </li>
        ))}
      </ul>
    </Section>
  );
}
