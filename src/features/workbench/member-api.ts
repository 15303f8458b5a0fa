/** The members of the team, as the page's graph shows them. They include no keys, headers, addresses or code. */
import type { AgentSetup } from './chat-api';

export interface MemberApi {
  members(): Promise<readonly TeamMember[]>;
  /** Returns the calls that the last ten tasks made from plans and from `run`, each pair once. */
  recentCalls(): Promise<readonly RecentCall[]>;
}

export interface TeamMember {
  /** The name of an agent, or `task:NAME`, since a task and an agent can share a name. */
  readonly id: string;
  readonly name: string;
  /** `missing`: an agent that is named or was called, but the configuration lacks. `client`: the source of given plans. */
  readonly kind: 'agent' | 'task' | 'missing' | 'client';
  /** Present for an agent that makes decisions for the leader. */
  readonly isLeaderAgent?: true;
  readonly description: string;
  /** Present for a model agent. */
  readonly setup?: AgentSetup;
  readonly links: readonly MemberLink[];
  /** The option `calls`, with ranges such as `at least 1`. */
  readonly calls: readonly { readonly name: string; readonly range: string }[];
  readonly approvals: readonly MemberApproval[];
  /** True if the agent has `compensate`. */
  readonly canUndo: boolean;
  /** Names of the tools that have `compensate`. */
  readonly undoableTools: readonly string[];
  /** Keys of the breakers of the agent and of its fallback models. Keys that `prepare` chooses are unknown. */
  readonly breakers: readonly string[];
}

export interface MemberLink {
  readonly kind: 'delegate' | 'handoff' | 'fallback' | 'recent';
  /** Id of the member that gets the work. */
  readonly to: string;
}

export interface RecentCall {
  readonly from: MemberName;
  readonly to: MemberName;
}

export interface MemberName {
  readonly kind: 'agent' | 'task' | 'client';
  readonly name: string;
}

export interface MemberApproval {
  /** Name of a tool or a delegate. */
  readonly name: string;
  readonly when: 'always' | 'byRule' | 'afterUntrusted';
}
