/** The definition of the member that is selected in the team's graph. */
import type { JSX } from 'preact';
import type { BreakerStatus } from '../../../../client/breaker/breakers';
import { stateWord, whyLine } from '../../../../format/breaker';
import type { TeamMember } from '../../member-api';
import { AgentFacts } from '../chat/agent-facts';
import { RunAloneLink } from '../parts/run-alone-link';
import { Badge } from '../parts/tone';
import { BREAKER_TONES } from './breakers';

const LINKS = [
  { kind: 'delegate', outgoing: 'Delegates to', incoming: 'Called by' },
  { kind: 'handoff', outgoing: 'Hands off to', incoming: 'Takes over from' },
  { kind: 'fallback', outgoing: 'Falls back to', incoming: 'Fallback for' },
  { kind: 'recent', outgoing: 'Recently gave work to', incoming: 'Recently got work from' },
] as const;

const APPROVALS = {
  always: 'before each call',
  byRule: 'if its rule requires one',
  afterUntrusted: 'after the model has read untrusted text',
} as const;

interface LinksProps {
  readonly member: TeamMember;
  readonly members: readonly TeamMember[];
  readonly onSelect: (id: string) => void;
}

interface MemberPanelProps extends LinksProps {
  /** The member's breakers that are not closed. */
  readonly breakers: readonly BreakerStatus[];
}

export function MemberPanel({ member, members, breakers, onSelect }: MemberPanelProps): JSX.Element {
  const isAgent = member.kind === 'agent';
  return (
    <section class="panel" aria-label="Selected member" tabIndex={0}>
      <header>
        <h2>{member.name}</h2>
        {isAgent && <RunAloneLink agent={member.name} />}
      </header>
      <p>{member.description}</p>
      {member.isLeaderAgent && <p>This agent runs on the leader and decides for the team.</p>}
      {breakers.map((breaker) => (
        <p key={breaker.key}>
          <Badge tone={BREAKER_TONES[breaker.kind]} text={`breaker ${stateWord(breaker)}`} />{' '}
          <code>{breaker.key}</code> {whyLine(breaker)}
        </p>
      ))}
      {isAgent && <AgentFacts setup={member.setup} />}
      <dl class="agent-facts">
        {isAgent && <Rules member={member} />}
        <Links member={member} members={members} onSelect={onSelect} />
      </dl>
    </section>
  );
}

function Rules({ member }: { readonly member: TeamMember }): JSX.Element {
  const { setup, calls, approvals, canUndo, undoableTools } = member;
  return (
    <>
      {setup !== undefined && (
        <>
          <RuleList term="Required calls and limits" rules={calls.map(({ name, range }) => [name, range])} />
          <RuleList term="Approvals" rules={approvals.map(({ name, when }) => [name, APPROVALS[when]])} />
        </>
      )}
      <dt>Can undo</dt>
      <dd>
        {canUndo && <div>Its own work</div>}
        {undoableTools.length > 0 && <code>{undoableTools.join(', ')}</code>}
        {!canUndo && undoableTools.length === 0 && 'Nothing itself'}
      </dd>
    </>
  );
}

interface RuleListProps {
  readonly term: string;
  readonly rules: readonly (readonly [name: string, rule: string])[];
}

function RuleList({ term, rules }: RuleListProps): JSX.Element {
  return (
    <>
      <dt>{term}</dt>
      <dd>
        {rules.length === 0 && 'None declared'}
        {rules.map(([name, rule]) => (
          <div key={name}>
            <code>{name}</code> {rule}
          </div>
        ))}
      </dd>
    </>
  );
}

/** Lists the lines of the graph as text, which screen readers need. */
function Links({ member, members, onSelect }: LinksProps): JSX.Element {
  const groups = LINKS.flatMap(({ kind, outgoing, incoming }) => {
    const isLinked = (from: TeamMember, to: TeamMember): boolean =>
      from.links.some((link) => link.kind === kind && link.to === to.id);
    return [
      { term: outgoing, others: members.filter((other) => isLinked(member, other)) },
      { term: incoming, others: members.filter((other) => isLinked(other, member)) },
    ];
  }).filter(({ others }) => others.length > 0);
  return (
    <>
      {groups.map(({ term, others }) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd class="member-links">
            {others.map(({ id, name }) => (
              <button key={id} type="button" onClick={() => onSelect(id)}>
                {name}
              </button>
            ))}
          </dd>
        </div>
      ))}
    </>
  );
}
