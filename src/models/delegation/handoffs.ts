/** The handoff of one conversation. The model's call only chooses the next agent, which starts when the answer has ended. */
import { hasBuiltInAct } from '../../activities/definition/built-in-mark';
import { findTooManyHandoffs } from '../../core/delegation/handoff-limits';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Stored } from '../../core/values/stored';
import type { LoopState } from '../../storage/transcript/entries';
import { formatHistory } from '../gate/handed-history';
import { type AnnouncedCall, passGate, refuseCall } from '../gate/pass-gate';
import { hashHandedAddresses } from '../tools/known-addresses';
import type { ToolRun } from '../tools/tool-run';
import { mayHaveUnmarkedText } from '../tools/unmarked-text';
import { approveDelegate } from './approve-delegate';
import { describeTrustRights } from './code-delegates';
import type { Delegate, Delegates } from './delegates';
import { describeProvenance } from './describe-provenance';
import type { ModelCall } from './model-call';
import { formatHandoffResult } from './tool-texts';

interface Handoff {
  readonly agent: Delegate['agent'];
  /** The input may have the workspace, which delegates of the same answer can still change. */
  readonly readInput: () => unknown;
  readonly place: string | undefined;
}

/** The answer of the agent that has taken the conversation over. */
export interface HandedOutput {
  readonly output: unknown;
  readonly isTrusted: boolean;
}

export class Handoffs {
  private chosen: Handoff | undefined;

  constructor(
    private readonly delegates: Delegates,
    private readonly run: ToolRun,
    private readonly transcript: { readonly state: LoopState },
    private readonly hasDefaultSteps: boolean,
  ) {}

  get isChosen(): boolean {
    return this.chosen !== undefined;
  }

  /** Returns the result for the model. The first admitted call of an answer decides. */
  async choose(call: ModelCall, agent: Delegate['agent'], readInput: () => unknown): Promise<string> {
    const { requested } = call;
    if (this.chosen === undefined) {
      const place = requested && handoffPlace(requested.place);
      await this.admit(call, agent, place);
      this.chosen ??= { agent, readInput, place };
    }
    return formatHandoffResult(this.chosen.agent.name);
  }

  /** Gives the conversation to the chosen agent, and returns its output. */
  async handOver(conversation: Stored<string>): Promise<HandedOutput> {
    const { run } = this;
    const { agent, readInput, place } = this.chosen as Handoff;
    // The conversation includes the results of the last tools.
    run.beforeCall();
    const tallies = run.counter?.totals;
    const writes = run.history ? formatHistory(run.history.listForHandoff()) : [];
    const described = describeProvenance(run, hashHandedAddresses(run, readInput()));
    const provenance = mayHaveUnmarkedText(run.attempt, run.agent)
      ? { ...described, hasUnmarkedText: true as const }
      : described;
    const options = {
      conversation,
      ...(writes.length > 0 && { writes }),
      ...(!this.isWrapped && { isAnswer: true as const }),
      ...omitUndefined({ place, tallies, provenance, followsWork: this.hasWorked() || undefined }),
    };
    run.context.decide({ type: 'handedOff', rationale: `The conversation was handed to ${agent.name}` });
    const { output, isTrusted } = run.callStep(agent, readInput(), options, undefined);
    return { output: await output, isTrusted };
  }

  /** Throws the error for the model if the gate refuses the handoff. Fails the step after the last handoff. */
  private async admit(call: ModelCall, agent: Delegate['agent'], place: string | undefined): Promise<void> {
    const { run } = this;
    const { delegation } = run.attempt.step ?? {};
    const hasBegun = place !== undefined && delegation?.agentAt(place) !== undefined;
    const handoffLimit = place === undefined || hasBegun ? undefined : run.attempt.handoffLimit;
    const maxSteps = this.hasDefaultSteps ? undefined : this.transcript.state.maxSteps;
    const error = handoffLimit && findTooManyHandoffs(handoffLimit, maxSteps, run.agent, agent.name);
    const { waited } = call.admission;
    const verdict = passGate(run, {
      ...announceHandoff(call.name, agent),
      rights: call.rights.granted,
      requested: call.requested,
      hasBegun,
      history: waited && run.history?.readForHandoff(call.name, call.rights, waited),
      limit: place === undefined ? undefined : delegation?.expectLimit(place),
      isCircle: error === undefined && handoffLimit?.agents?.includes(agent.name) && !this.hasWorked(),
    });
    if (verdict.kind === 'refuse') throw refuseCall(run, call, verdict);
    if (error !== undefined) {
      run.failSteps(error);
      throw error;
    }
    if (!hasBegun) await approveDelegate(run, call, verdict);
    if (place !== undefined) delegation?.reserve(place);
  }

  /** True if a user's function has called the agent's `act`, and gets its answer. */
  private get isWrapped(): boolean {
    const { attempt, agent } = this.run;
    return attempt.step?.agent !== agent || !hasBuiltInAct(attempt.team?.get(agent));
  }

  private hasWorked(): boolean {
    const { calls = [] } = this.transcript.state;
    return calls.some(({ name = '', done }) => done && !this.delegates.get(name)?.isHandoff);
  }
}

export function announceHandoff(name: string, agent: Delegate['agent']): AnnouncedCall {
  return { kind: 'handoff', name, agent: agent.name, rights: describeTrustRights({ agent }) };
}

export function handoffPlace(place: string): string {
  return `${place}/handoff`;
}
