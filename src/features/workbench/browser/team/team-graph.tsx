/** The team as a graph, with a panel for the selected member. */
import type { JSX } from 'preact';
import { useContext, useMemo, useRef } from 'preact/hooks';
import type { BreakerStatus } from '../../../../client/breaker/breakers';
import { stateWord } from '../../../../format/breaker';
import type { TeamMember } from '../../member-api';
import { addRecentCalls } from '../data/add-recent-calls';
import { call } from '../data/call';
import { useQueryFields } from '../data/route';
import { Team } from '../data/team';
import { layoutTeam } from '../data/team-layout';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Graph, type NodeLook, focusNode } from '../parts/graph';
import { BREAKER_TONES } from './breakers';
import { MemberPanel } from './member-panel';

const MEMBERS_INTERVAL = 3000;
const CALLS_INTERVAL = 5000;
const LEADER_SYMBOL = '★';
const KINDS = {
  agent: 'code',
  task: 'task',
  missing: 'not in the configuration',
  client: 'sagas and plans',
} as const;

export function TeamGraph({ breakers }: { readonly breakers: readonly BreakerStatus[] }): JSX.Element {
  const { value: configured, error } = usePolled(() => call('members'), 'members', MEMBERS_INTERVAL);
  const recent = usePolled(() => call('recentCalls'), 'recentCalls', CALLS_INTERVAL);
  const tasks = useContext(Team)?.forms;
  const members = useMemo(
    () => configured && addRecentCalls(configured, recent.value ?? [], tasks ?? []),
    [JSON.stringify([configured, recent.value, tasks])],
  );
  const layout = useMemo(() => layoutTeam(members ?? []), [members]);
  const [{ agent }, setQuery] = useQueryFields();
  const frame = useRef<HTMLDivElement>(null);
  if (members === undefined)
    return error === undefined ? <p class="faint">Reading the team…</p> : <Failure failure={error} />;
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
        {error !== undefined && <Failure failure={error} />}
        <Graph label="Agents" layout={layout} looks={looks} selected={selected.id} onSelect={select} />
        <p class="legend faint">
          {layout.hidesLinks && (
            <span>There are too many links to draw. Select an agent to see its links.</span>
          )}
          {recent.error !== undefined && <span>The recent tasks could not be read.</span>}
          {members.some(({ isLeaderAgent }) => isLeaderAgent) && (
            <span>{LEADER_SYMBOL} runs on the leader</span>
          )}
          {[...new Set(layout.edges.map(({ kind }) => kind))].map((kind) => (
            <span key={kind}>
              <svg width="28" height="8" aria-hidden="true">
                <path d="M0,4 h28" data-kind={kind} />
              </svg>
              {kind === 'recent' ? 'call in the last ten tasks' : kind}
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
  const { name, description, setup, kind, isLeaderAgent } = member;
  const isNear = hasLink(member, selected) || hasLink(selected, member);
  const symbol = isLeaderAgent && { symbol: LEADER_SYMBOL };
  const role = isLeaderAgent ? 'leader · ' : '';
  const look = { name, title: `${name}: ${description}`, isNear, ...symbol };
  if (breaker !== undefined)
    return { ...look, tone: BREAKER_TONES[breaker.kind], about: `${role}breaker ${stateWord(breaker)}` };
  const about = setup === undefined ? KINDS[kind] : (setup.models[0] ?? 'model');
  return { ...look, tone: kind === 'missing' ? 'partial' : 'idle', about: `${role}${about}` };
}

function hasLink(from: TeamMember, { id }: TeamMember): boolean {
  return from.links.some(({ to }) => to === id);
}
