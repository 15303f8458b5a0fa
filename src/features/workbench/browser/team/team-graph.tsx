/** The team as a graph, with a panel for the selected member. */
import type { JSX } from 'preact';
import { useMemo, useRef } from 'preact/hooks';
import type { BreakerStatus } from '../../../../client/breaker/breakers';
import { stateWord } from '../../../../format/breaker';
import type { TeamMember } from '../../member-api';
import { call } from '../data/call';
import { useQueryFields } from '../data/route';
import { layoutTeam } from '../data/team-layout';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Graph, type NodeLook, focusNode } from '../parts/graph';
import { BREAKER_TONES } from './breakers';
import { MemberPanel } from './member-panel';

const RETRY_INTERVAL = 3000;
const KINDS = { agent: 'code', task: 'task', missing: 'not in the configuration' } as const;

/** The members do not change while the server runs, so only a failed request is repeated. */
function chooseInterval(members: unknown): number | undefined {
  return members === undefined ? RETRY_INTERVAL : undefined;
}

export function TeamGraph({ breakers }: { readonly breakers: readonly BreakerStatus[] }): JSX.Element {
  const { value: members, error } = usePolled(() => call('members'), 'members', chooseInterval);
  const layout = useMemo(() => layoutTeam(members ?? []), [members]);
  const [{ agent }, setQuery] = useQueryFields();
  const frame = useRef<HTMLDivElement>(null);
  if (error !== undefined) return <Failure failure={error} />;
  if (members === undefined) return <p class="faint">Reading the team…</p>;
  const selected = members.find(({ id }) => id === agent) ?? members[0];
  if (selected === undefined) return <p class="faint">The configuration has no agents.</p>;

  const listTripped = (member: TeamMember): BreakerStatus[] =>
    breakers.filter(({ key, kind }) => kind !== 'closed' && member.breakers.includes(key));
  const looks = new Map(members.map((one) => [one.id, describeNode(one, selected, listTripped(one))]));
  const select = (id: string): void => setQuery({ agent: id });
  // The pressed button disappears with its panel, so the focus moves to the graph.
  const followLink = (id: string): void => {
    select(id);
    focusNode(frame.current, id);
  };
  return (
    <div class="team-graph" ref={frame}>
      <div>
        <Graph label="Agents" layout={layout} looks={looks} selected={selected.id} onSelect={select} />
        <p class="legend faint">
          {layout.hidesLinks && 'There are too many links to draw. Select an agent to see its links.'}
          {[...new Set(layout.edges.map(({ kind }) => kind))].map((kind) => (
            <span key={kind}>
              <svg width="28" height="8" aria-hidden="true">
                <path d="M0,4 h28" data-kind={kind} />
              </svg>
              {kind}
            </span>
          ))}
        </p>
      </div>
      <MemberPanel
        key={selected.id}
        member={selected}
        members={members}
        breakers={listTripped(selected)}
        onSelect={followLink}
      />
    </div>
  );
}

function describeNode(
  member: TeamMember,
  selected: TeamMember,
  [breaker]: readonly BreakerStatus[],
): NodeLook {
  const { name, description, setup, kind } = member;
  const isNear = hasLink(member, selected) || hasLink(selected, member);
  const look = { name, title: `${name}: ${description}`, isNear };
  if (breaker !== undefined)
    return { ...look, tone: BREAKER_TONES[breaker.kind], about: `breaker ${stateWord(breaker)}` };
  const about = setup === undefined ? KINDS[kind] : (setup.models[0] ?? 'model');
  return { ...look, tone: kind === 'missing' ? 'partial' : 'idle', about };
}

function hasLink(from: TeamMember, { id }: TeamMember): boolean {
  return from.links.some(({ to }) => to === id);
}
