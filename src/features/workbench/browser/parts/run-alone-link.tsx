import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { runAlonePath } from '../data/route';
import { Team } from '../data/team';
import { Link } from './link';

/** Links to the form that runs an agent alone. Empty for tool steps and built-in agents. */
export function RunAloneLink({ agent }: { readonly agent: string }): JSX.Element | null {
  const team = useContext(Team);
  if (!team?.agentForms.some(({ name }) => name === agent)) return null;
  return (
    <Link to={runAlonePath(agent)} class="button">
      Run alone
    </Link>
  );
}
