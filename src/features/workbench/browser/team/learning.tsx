/** The knowledge that agents share. */
import type { JSX } from 'preact';
import type { CrdtStatus, Written } from '../../../../client/crdt/knowledge-status';
import type { KnowledgeSize } from '../../../../core/crdt/knowledge-size';
import { countOf } from '../../../../core/text/count-of';
import { agreementLine, formatBy, conflictsOf, formatCrdt } from '../../../../format/agent';
import { formatKnowledgeSize } from '../../../../format/knowledge-size';
import { GrowingList } from '../changes/growing-list';
import { call } from '../data/call';
import { localTime } from '../data/local-time';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Badge } from '../parts/tone';
import { Value } from '../parts/value';
import { Section } from './section';

const INTERVAL = 10_000;
/** Number of the newest entries that are shown at first. */
const SHOWN = 20;

export function Knowledge(): JSX.Element {
  const { value: report, error } = usePolled(() => call('knowledge'), 'knowledge', INTERVAL);
  const crdts = report?.knowledge?.crdts ?? [];
  const size = report?.knowledge?.size;
  return (
    <Section title="Shared knowledge">
      {error !== undefined && <Failure failure={error} />}
      {report !== undefined && report.check.replicas.length > 0 && <p>{agreementLine(report.check)}</p>}
      {report !== undefined && crdts.length === 0 && (
        <p class="faint">
          Nothing is shared by the whole team yet. The knowledge of a tenant or a user is separate, so look it
          up below.
        </p>
      )}
      {size !== undefined && crdts.length > 0 && <Fullness size={size} />}
      {crdts.map((crdt) => (
        <Known key={`${crdt.type} ${crdt.name}`} crdt={crdt} />
      ))}
    </Section>
  );
}

function Fullness({ size }: { readonly size: KnowledgeSize }): JSX.Element {
  const { bytes, maxBytes, isNearlyFull } = size;
  return (
    <div class="meter">
      <meter
        min={0}
        max={maxBytes}
        high={isNearlyFull ? 0 : maxBytes}
        optimum={0}
        value={bytes}
        aria-label="Size of the knowledge"
      />
      <span class="faint">{formatKnowledgeSize(size)}</span>
      {isNearlyFull && (
        <p class="warning">
          At the limit, tasks that add knowledge fail. Empty a collection with{' '}
          <code>cadre knowledge --clear NAME</code>.
        </p>
      )}
    </div>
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
      <GrowingList class="known" items={entries.toReversed()} first={isOfUser ? Infinity : SHOWN}>
        {(entry) => (
          <>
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
          </>
        )}
      </GrowingList>
    </details>
  );
}

/** The author of a value, and the time of its save. */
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
      saved {localTime(written.at)}
    </span>
  );
}
