/** The members of the team, as the page's graph shows them. They include no keys, headers, addresses or code. */
import type { AgentSetup } from './chat-api';

export interface MemberApi {
  members(): Promise<readonly TeamMember[]>;
}

export interface TeamMember {
  /** The name of an agent, or `task:NAME`, since a task and an agent can share a name. */
  readonly id: string;
  readonly name: string;
  /** `task`: a task that an agent can call. `missing`: an agent that another one names, but the configuration lacks. */
  readonly kind: 'agent' | 'task' | 'missing';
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
  readonly kind: 'delegate' | 'handoff' | 'fallback';
  /** Id of the member that gets the work. */
  readonly to: string;
}

export interface MemberApproval {
  /** Name of a tool or a delegate. */
  readonly name: string;
  readonly when: 'always' | 'byRule' | 'afterUntrusted';
}
