/**
 * Tracks the untrusted text that a conversation has read. After such text, a tool that may write asks a person, unless
 * its rights allow it. Voters and compensations cannot ask, so their calls are refused.
 *
 * Text restricts the tools of an answer only if the model had it when it gave that answer. So a retry decides the same.
 */
import type { AgentContext } from '../../activities/agent-context';
import { type InputAuthors, listUntrustedSteps } from '../../core/task/author';
import { WORKFLOW_CODE } from '../../core/task/step-inputs';
import type { Trust } from '../../storage/transcript/entries';
import { describeAuthor } from './text-origin';
import type { ToolRights } from './tool-types';

/** Returns true if the rule applies to a tool with these rights, once the model has read untrusted text. */
export function isRestrictedWrite({ effect = 'write', allowWritesAfterUntrusted }: ToolRights): boolean {
  return effect === 'write' && !allowWritesAfterUntrusted;
}

export class ConversationTrust {
  /** The form in which the transcript stores it. */
  state: Trust = { calls: 0, nextFromAgents: false, fromAgents: false };

  constructor(
    { inputFrom, caller }: Pick<AgentContext, 'inputFrom' | 'caller'>,
    readonly asksBeforeWrites: boolean,
    authors?: InputAuthors,
  ) {
    const [step] = listUntrustedSteps(inputFrom, authors);
    if (step === undefined) return;
    // A refusal has no advice, and cassettes have its text.
    const author = asksBeforeWrites ? authors?.untrustedBy : undefined;
    const origin = author && describeAuthor(author);
    if (caller !== undefined) this.noteAgentText(origin ?? `text from the step ${step}`);
    else if (step === WORKFLOW_CODE) this.noteOutsideText('an input that workflow code made');
    else this.noteOutsideText(origin ?? `the output of step ${step}`);
  }

  /** True if the model had read untrusted text when it gave the latest answer. */
  get hasReadUntrusted(): boolean {
    return this.state.known !== undefined || this.state.fromAgents;
  }

  /** True if the next prompt has untrusted text. */
  get willReadUntrusted(): boolean {
    return this.state.read !== undefined || this.state.nextFromAgents;
  }

  /** Origin of the untrusted text that makes write tools ask. Undefined if there is none, or if they are refused. */
  get cause(): string | undefined {
    if (!this.asksBeforeWrites || !this.hasReadUntrusted) return undefined;
    return this.state.known ?? this.state.agentOrigin ?? 'text from another step';
  }

  /** Notes that the model gets the next prompt. */
  advance(): void {
    this.state.known = this.state.read?.origin;
    this.state.fromAgents = this.state.nextFromAgents;
  }

  /** Returns the position of a new tool call among all calls of the conversation, from 1. */
  countCall(): number {
    return (this.state.calls += 1);
  }

  /**
   * Notes that the next prompts contain untrusted text from a tool or the step's input. For concurrent calls, the first
   * `place` counts, whichever ends first. The model sees the origin, so a retry must find the same one.
   */
  noteOutsideText(origin: string, place = 0): void {
    const { read } = this.state;
    if (read === undefined || place < read.place) this.state.read = { place, origin };
  }

  /** Notes that the next prompts contain untrusted text from the caller, a delegate, the board or an earlier turn. */
  noteAgentText(origin: string): void {
    this.state.nextFromAgents = true;
    if (this.asksBeforeWrites) this.state.agentOrigin ??= origin;
  }

  /** Notes untrusted text in the current prompt or its answer. It already restricts the tools that this answer calls. */
  noteReadText(origin: string): void {
    if (this.state.read === undefined) this.noteOutsideText(origin);
    this.state.known ??= origin;
  }
}
