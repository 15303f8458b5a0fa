/** The facts that the gate gets about a call, and its verdicts. All of it is plain data. */
import type { CallOutcome } from '../../core/delegation/call-outcome';
import type { CallLimit } from '../../core/delegation/types';
import type { BegunTool, ToolNames } from '../../storage/transcript/entries';
import type { ToolRights } from '../tools/tool-types';

export interface GateFacts {
  /** A `tool` is one of the agent, of an MCP server or of a chat's page, with or without `compensate`. */
  readonly kind: 'tool' | 'delegate' | 'handoff';
  /** The name under which the model calls it. */
  readonly name: string;
  /** The agent of a delegate or a handoff. */
  readonly agent?: string | undefined;
  readonly rights: ToolRights;
  /** The call's own approval. `byRule`: a function decides, and its result is recorded. */
  readonly approval?: Terms['asks'] | undefined;
  /** True if an earlier attempt has begun the call. */
  readonly hasBegun: boolean;
  /** True if its last try has begun and has no result, and no person has chosen `retry` since. */
  readonly isInterrupted?: boolean | undefined;
  /** The terms that were stored when a tool's call began. */
  readonly stored?: Terms | undefined;
  /** Present if the model had read untrusted text when it gave its answer. */
  readonly untrusted?: Untrusted | undefined;
  /** True if the agent cannot ask a person, as in a vote or an undo. */
  readonly cannotAsk?: boolean | undefined;
  /** The scopes that people have allowed with the answer `always`. */
  readonly allowed?: readonly string[] | undefined;
  /** True if the call sends a web address that a model has written first. */
  readonly hasNewAddress?: boolean | undefined;
  /** Present if the agent has the option `calls` or `check`. */
  readonly count?: CallRoom | undefined;
  /** Present if a model has made the call. */
  readonly history?: History | undefined;
  /** The limit of the task that the step of a delegate or a handoff would exceed. */
  readonly limit?: CallLimit | undefined;
  /** True for a handoff to an agent that has had the conversation, if no agent has worked since. */
  readonly isCircle?: boolean | undefined;
  /** True in a fork, if the agent has used the tool in the original task. */
  readonly wasUsedBeforeFork?: boolean | undefined;
  /** True in a fork, if the original task may still call the tool. */
  readonly isOriginalOpen?: boolean | undefined;
  /** Present if a replaced agent has used the tool. `hasResult`: it has completed the same call. */
  readonly replaced?: { readonly hasResult: boolean } | undefined;
}

/** The calls before this one. */
export interface History {
  /** True if this call counts as a write: a write tool, or a delegate that can write. */
  readonly isWrite: boolean;
  /** True if it can change only workspaces or memories. */
  readonly isOwnData?: boolean;
  /** Hash of this call's input. */
  readonly input: string;
  /** The version of the agent's workspace, if it has one. */
  readonly workspace?: string | undefined;
  /** The ended calls in their order, including `waited`. */
  readonly calls: readonly EarlierCall[];
  /** The calls of the same answer that it has waited for. */
  readonly waited: readonly EarlierCall[];
  /** Number of `calls` before a person's latest message. */
  readonly messageAt: number;
}

export interface EarlierCall {
  /** Absent for an undeclared tool. */
  readonly name?: string | undefined;
  /** Hash of the input. */
  readonly input: string;
  readonly outcome: CallOutcome;
  /** Absent for a call of the open answer, of a replaced turn, or from before a handoff. */
  readonly answer?: number | undefined;
  /** The version of the agent's workspace when the call began. */
  readonly workspace?: string | undefined;
  readonly isWrite: boolean;
  /** True if it may have changed more than a workspace or a memory. The final check reports such calls. */
  readonly writesOutside?: boolean;
  /** True if the program tolerates a failure of its tool. */
  readonly isTolerated?: boolean;
  /** Present if another agent made it before a handoff. Its tool may have only the same name. */
  readonly isOfOtherAgent?: true;
  /** Present if a person has let it run after an unanswered write. */
  readonly followsYes?: true | undefined;
  /** Present for an unanswered write of another step that holds up no other write. */
  readonly isWaived?: true;
  /** Present if it may have written in an answer that Regenerate has replaced. */
  readonly isRegenerated?: true;
  /** Present if an earlier call of the same delegate has made it. */
  readonly isOfEarlierCall?: true;
}

export interface Untrusted {
  /** The origin that a question names. Undefined if the agent cannot ask. */
  readonly cause: string | undefined;
  /** The origin of text from a tool or the step's input. Undefined if all such text came from other agents. */
  readonly origin: string | undefined;
  /** The origin that the question about a delegate names. Undefined if the model has read only receipts. */
  readonly delegateCause?: string | undefined;
}

/** The state of the option `calls` for one call. */
export interface CallRoom {
  readonly min: number;
  readonly max: number;
  /** True if `min` needs more completed calls. */
  readonly isUnmet?: boolean;
  /** True if the call fits under `max`, or already counts towards it. */
  readonly fits: boolean;
  /** The calls that all `min` still need, as text. For a tool or a delegate, those of its answer are left out. */
  readonly missing: string;
}

/** The part of a verdict that is stored when a tool's call begins, so that later attempts continue it alike. */
export type Terms = Omit<BegunTool, keyof ToolNames | 'input'>;

export interface Refusal {
  readonly kind: 'refuse';
  /**
   * `no`: a person has refused an equal call. `earlierNo`, `earlierFailure`: a write of its answer did not complete.
   * `doubt`: it may repeat an effect, and no person can be asked.
   */
  readonly reason:
    | 'trust'
    | 'address'
    | 'calls'
    | CallLimit
    | 'no'
    | 'earlierNo'
    | 'earlierFailure'
    | 'doubt';
  /** The sentence for the task's log. */
  readonly rationale: string;
  /** The error that the model gets. */
  readonly message: string;
}

/** The opinion of one rule. */
export type Ruling =
  | Refusal
  /** The step stops, and waits for a person. */
  | { readonly kind: 'park'; readonly reason: 'unknownOutcome' }
  | { readonly kind: 'reuse'; readonly reason: 'replacement' | 'repeat' }
  | {
      readonly kind: 'ask';
      readonly reason:
        | 'trust'
        | 'address'
        | 'approval'
        | 'fork'
        | 'replacement'
        | 'repeat'
        | 'unfinishedRepeat'
        | 'earlierCall'
        | 'partialWork'
        | 'unknownOutcome'
        | 'reportedFailure'
        | 'regenerated'
        | 'stored';
      readonly terms: Terms;
    };

/** Returns undefined if it has no objection. A call that `hasBegun` must follow its stored terms, so each rule checks that. */
export type Rule = (facts: GateFacts) => Ruling | undefined;

/** `terms` are those of all rules that ask. `scope`: present if a new question offers `always`. */
export type Verdict = (Ruling | { readonly kind: 'run' }) & {
  readonly terms: Terms;
  readonly scope?: string;
};
