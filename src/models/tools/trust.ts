/**
 * Tracks the untrusted text that a conversation has read. After such text, a tool that may write asks a person, unless
 * its rights allow it. Voters and compensations cannot ask, so their calls are refused.
 *
 * A call of a task or of an agent in code is a write too, but it does not ask after receipts: the results of agents in code
 * with `compensate`.
 *
 * Text restricts the tools of an answer only if the model had it when it gave that answer. So a retry decides the same.
 */
import type { LanguageModelV3Prompt } from '@ai-sdk/provider';
import type { AgentContext } from '../../activities/agent-context';
import { type AttemptState, readAttemptState } from '../../activities/attempt/attempt-state';
import { type InputAuthors, listUntrustedSteps } from '../../core/task/author';
import { WORKFLOW_CODE } from '../../core/task/step-inputs';
import type { Trust } from '../../storage/transcript/entries';
import { holdsUntrusted, listOrigins, withoutMarks } from '../../util/untrusted';
import { returnsReceipt } from '../delegation/code-delegates';
import { describeAuthor } from './text-origin';
import type { ToolRights } from './tool-types';

const IN_PROMPT = 'text of others in its prompt';
/** The origin of the note on undone calls. It has marks only because the thread had read untrusted text before. */
const EARLIER_CALLS = 'earlier calls';

/** Returns true if the rule applies to a tool with these rights, once the model has read untrusted text. */
export function isRestrictedWrite({ effect = 'write', allowWritesAfterUntrusted }: ToolRights): boolean {
  return effect === 'write' && !allowWritesAfterUntrusted;
}

export class ConversationTrust {
  /** The form in which the transcript stores it. */
  state: Trust = { calls: 0, nextFromAgents: false, fromAgents: false };
  /** The prompt of the latest answer. */
  prompt: LanguageModelV3Prompt = [];
  private readonly attempt: AttemptState;
  /** The trusted results of delegates that this attempt has delivered. */
  private readonly trustedResults = new Set<string>();

  constructor(
    context: AgentContext,
    readonly asksBeforeWrites: boolean,
    authors?: InputAuthors,
  ) {
    const { inputFrom, caller } = context;
    this.attempt = readAttemptState(context);
    const [step] = listUntrustedSteps(inputFrom, authors);
    const [output] = this.attempt.untrustedOutputs?.origins.values() ?? [];
    if (step === undefined) {
      if (output !== undefined) this.noteOutsideText(`text from the ${output}`);
      return;
    }
    // A refusal has no advice, and cassettes have its text.
    const author = asksBeforeWrites ? authors?.untrustedBy : undefined;
    const origin = author && describeAuthor(author);
    if (caller !== undefined)
      this.noteAgentText(origin ?? `text from the step ${step}`, authors?.onlyReceipts);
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

  /** Origin of the untrusted text that makes calls of tasks and of agents in code ask. */
  get delegateCause(): string | undefined {
    return this.state.known ?? this.state.delegateCause;
  }

  /** True if the model has read or will read untrusted text, but the prompt of the latest answer had at most receipts. */
  get hasOnlyReceipts(): boolean {
    return this.willReadUntrusted && this.delegateCause === undefined;
  }

  /** Notes the prompt of a model call, with the marked text that a user's function has put into it. `json`: the request. */
  notePrompt(prompt: LanguageModelV3Prompt, json: string): void {
    this.prompt = prompt;
    if (!this.hasReadUntrusted) {
      if (holdsUntrusted(json)) this.noteReadText(IN_PROMPT);
    } else if (this.hasOnlyReceipts && !listOrigins(json).every((origin) => this.isHarmless(origin))) {
      this.state.delegateCause = this.state.nextDelegateCause = IN_PROMPT;
    }
  }

  private isHarmless(origin: string): boolean {
    const agent = /^agent (.+)/.exec(origin)?.[1];
    return agent === undefined ? origin === EARLIER_CALLS : returnsReceipt(this.attempt.team?.get(agent));
  }

  noteTrustedResult(text: string): void {
    this.trustedResults.add(text);
  }

  /** Returns true if the model has already got `text` as a trusted result. A later attempt finds it in the prompt. */
  wasTrustedResult(text: string): boolean {
    if (this.trustedResults.has(text)) return true;
    const parts = this.prompt.flatMap((message) => (message.role === 'tool' ? message.content : []));
    return parts.some((part) => {
      if (part.type !== 'tool-result' || part.output.type !== 'text') return false;
      return !holdsUntrusted(part.output.value) && withoutMarks(part.output.value) === text;
    });
  }

  /** Notes that the model gets the next prompt. */
  advance(): void {
    this.state.known = this.state.read?.origin;
    this.state.fromAgents = this.state.nextFromAgents;
    this.state.delegateCause = this.state.nextDelegateCause;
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
  noteAgentText(origin: string, isReceipt = false): void {
    this.state.nextFromAgents = true;
    if (!isReceipt) this.state.nextDelegateCause ??= origin;
    if (this.asksBeforeWrites) this.state.agentOrigin ??= origin;
  }

  /** Notes untrusted text in the current prompt or its answer. It already restricts the tools that this answer calls. */
  noteReadText(origin: string): void {
    if (this.state.read === undefined) this.noteOutsideText(origin);
    this.state.known ??= origin;
  }
}
