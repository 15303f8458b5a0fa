/** The agents and tasks of the team. */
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

/** Lists the agents of the configuration, and those of other workers that remember a task. */
export function Agents(): JSX.Element {
  const team = useContext(Team);
  const { value: remembering, error } = usePolled(() => call('agents'), 'agents', INTERVAL);
  const descriptions = new Map(team?.agents.map(({ name, description }) => [name, description]));
  const memories = new Map(remembering?.map((status) => [status.agent, status]));
  const names = [...new Set([...descriptions.keys(), ...memories.keys()])];
  return (
    <Section title="Agents">
      {error !== undefined && <Failure failure={error} />}
      {team !== undefined && names.length === 0 && <p class="faint">The configuration has no agents.</p>}
      <ul class="members">
        {names.map((name) => (
          <li key={name}>
            <strong>{displayAgent(name)}</strong>
            <p class="faint">{descriptions.get(name) ?? 'This agent is not in the configuration here.'}</p>
            <Memory status={memories.get(name)} />
          </li>
        ))}
      </ul>
    </Section>
  );
}

function Memory({ status }: { readonly status: AgentStatus | undefined }): JSX.Element | null {
  if (status === undefined) return null;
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
