/** The knowledge that agents share. */
import type { JSX } from 'preact';
import type { CrdtStatus, Written } from '../../../../client/crdt/knowledge-status';
import { countOf } from '../../../../core/text/count-of';
import { agreementLine, formatBy, conflictsOf, formatCrdt, isCollection } from '../../../../format/agent';
import { call } from '../data/call';
import { localTime } from '../data/local-time';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Badge } from '../parts/tone';
import { Value } from '../parts/value';
import { Section } from './section';

const INTERVAL = 10_000;
/** Number of the newest entries that are shown. */
const SHOWN = 20;

export function Knowledge(): JSX.Element {
  const { value: report, error } = usePolled(() => call('knowledge'), 'knowledge', INTERVAL);
  const crdts = report?.knowledge?.crdts ?? [];
  return (
    <Section title="Shared knowledge">
      {error !== undefined && <Failure failure={error} />}
      {report !== undefined && report.check.replicas.length > 0 && <p>{agreementLine(report.check)}</p>}
      {report !== undefined && crdts.length === 0 && (
        <p class="faint">The agents have not learnt anything yet.</p>
      )}
      {crdts.map((crdt) => (
        <Known key={`${crdt.type} ${crdt.name}`} crdt={crdt} />
      ))}
    </Section>
  );
}

interface KnownProps {
  readonly crdt: CrdtStatus;
  /** True: shows all entries, without their writer, which is the same for all values of a user. */
  readonly isOfUser?: boolean;
}

export function Known({ crdt, isOfUser = false }: KnownProps): JSX.Element {
  const { name, type, entries } = crdt;
  const conflicts = conflictsOf(crdt).length;
  return (
    <details>
      <summary>
        <strong>{name}</strong> <span class="faint">{formatCrdt(crdt)}</span>
        {conflicts > 0 && <Badge tone="asks" text={countOf(conflicts, 'open conflict')} />}
      </summary>
      <ul class="known">
        {entries
          .slice(isCollection(type) && !isOfUser ? -SHOWN : 0)
          .toReversed()
          .map((entry) => (
            <li key={entry.key}>
              <Value
                value={type === 'lwwMap' || type === 'orMap' ? { [entry.key]: entry.value } : entry.value}
              />
              <Author written={entry} isOfUser={isOfUser} />
              {conflictsOf({ ...crdt, entries: [entry] }).map(({ conflict }, index) => (
                <div key={index} class="conflict">
                  <Value value={conflict.value} />
                  <Author written={conflict} isOfUser={isOfUser} />
                </div>
              ))}
            </li>
          ))}
      </ul>
    </details>
  );
}

/** Who wrote a value, and when. */
function Author({
  written,
  isOfUser,
}: {
  readonly written: Written;
  readonly isOfUser: boolean;
}): JSX.Element {
  return (
    <span class="faint">
      {!isOfUser && `${formatBy(written)} · `}
      {localTime(written.at)}
    </span>
  );
}
