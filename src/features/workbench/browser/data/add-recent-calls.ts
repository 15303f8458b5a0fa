/** Adds the calls of recent tasks to the members of the configuration. */
import { makeBareMember, makeMemberId } from '../../bare-member';
import type { MemberName, RecentCall, TeamMember } from '../../member-api';

/** Also adds the members that only the calls name. `tasks`: the tasks of the configuration. */
export function addRecentCalls(
  members: readonly TeamMember[],
  calls: readonly RecentCall[],
  tasks: readonly Pick<TeamMember, 'name' | 'description'>[],
): TeamMember[] {
  const byId = new Map(members.map((member) => [member.id, member]));
  const ensureMember = (named: MemberName): TeamMember => {
    const task = tasks.find(({ name }) => named.kind === 'task' && name === named.name);
    const member = byId.get(makeMemberId(named)) ?? makeBareMember(named, task?.description);
    byId.set(member.id, member);
    return member;
  };
  for (const call of calls) {
    const from = ensureMember(call.from);
    const to = ensureMember(call.to).id;
    byId.set(from.id, { ...from, links: [...from.links, { kind: 'recent', to }] });
  }
  return [...byId.values()];
}
