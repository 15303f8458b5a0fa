import type { ComponentChildren, JSX } from 'preact';
import type { Part } from '../../../../client/status/part';
import { formatTermEnd } from '../../../../core/election/details';
import type { PastTerm } from '../../../../core/election/election';
import { duration } from '../../../../format/units';
import { call } from '../data/call';
import { formatLeader } from '../data/format-leader';
import { usePolled } from '../data/use-polled';
import { Commands } from '../parts/commands';
import { Failure } from '../parts/failure';
import { Section } from './section';

const INTERVAL = 3000;
const TERMS_SHOWN = 20;

/** Shows a part of the status, or why it could not be read. */
function shown<Value>(part: Part<Value>, show: (value: Value) => ComponentChildren): ComponentChildren {
  return part.kind === 'read' ? show(part.value) : <p class="faint">Could not be read: {part.why}</p>;
}

export function LeaderAndWorkers(): JSX.Element {
  const { value: status, error } = usePolled(() => call('status'), 'status', INTERVAL);
  const { value: leader } = usePolled(() => call('leader'), 'leader', INTERVAL);
  return (
    <Section title="Leader and workers">
      {error !== undefined && <Failure failure={error} />}
      {leader !== undefined && <p>{formatLeader(leader, Date.now())}</p>}
      {status !== undefined &&
        shown(status.workers, ({ workers, waiting, functions }) => (
          <>
            {workers.length === 0 && (
              <p class="warning">
                {functions ? (
                  'Functions run when there is work.'
                ) : (
                  <Commands text="No worker runs: `npx --no-install cadre worker` starts one." />
                )}
              </p>
            )}
            <ul>
              {workers.map(({ identity, serves }) => (
                <li key={identity}>
                  {identity} <span class="faint">{serves.join(', ')}</span>
                </li>
              ))}
            </ul>
            {waiting.map(({ queue, what, backlog }) => (
              <p key={`${queue} ${what}`} class="warning">
                {backlog} waiting for a worker ({what})
              </p>
            ))}
          </>
        ))}
      {leader !== undefined && leader.past.length > 0 && <Terms past={leader.past} />}
    </Section>
  );
}

function Terms({ past }: { readonly past: readonly PastTerm[] }): JSX.Element {
  return (
    <details>
      <summary>Past terms</summary>
      <ul class="members">
        {past.slice(0, TERMS_SHOWN).map((term) => (
          <li key={term.term}>
            <strong>Term {term.term}</strong>: {formatTermEnd(term)}
            <p class="faint">
              {term.leader ?? 'no leader'}
              {term.from !== undefined && `, for ${duration(term.to - term.from)}`}
            </p>
          </li>
        ))}
      </ul>
    </details>
  );
}
