/** Makes the members of the team's graph that have no definition of an agent. The server and the browser share this code. */
import type { MemberName, TeamMember } from './member-api';

const NO_FACTS = { links: [], calls: [], approvals: [], canUndo: false, undoableTools: [], breakers: [] };
const DESCRIPTIONS: Readonly<Record<MemberName['kind'], string>> = {
  agent: 'This agent is not in the configuration here.',
  task: 'This task is not in the configuration here.',
  client: 'The programs that start sagas and plans without a planner.',
};

export function makeMemberId({ kind, name }: MemberName): string {
  return kind === 'agent' ? name : `${kind}:${name}`;
}

export function makeBareMember(member: MemberName, description = DESCRIPTIONS[member.kind]): TeamMember {
  const kind = member.kind === 'agent' ? 'missing' : member.kind;
  return { ...NO_FACTS, id: makeMemberId(member), kind, name: member.name, description };
}
