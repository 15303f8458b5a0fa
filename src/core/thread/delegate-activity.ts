/** Makes a data part for each call of a delegate with `showActivity`. The parts have only names and states. */
import type { AnswerItem, ChatEvent, DataItem, ToolResultItem } from '../streams/entry';
import type { StepPart } from '../streams/part';
import { isRefusalMessage } from '../delegation/classify-call';
import { isCall, toolNameOf } from '../streams/ui-part';

type State = 'running' | 'completed' | 'failed' | 'denied' | 'stopped';

/** A call of a tool or of another delegate. */
interface Activity {
  readonly id: string;
  readonly step: string;
  readonly agent: string;
  readonly tool: string;
}

interface OpenCall extends Activity {
  readonly answer: string;
  readonly toolCallId: string;
}

const STEP_STATES = {
  started: 'running',
  completed: 'completed',
  failed: 'failed',
  cancelled: 'stopped',
} as const;

export class DelegateActivity {
  /** The current agent of each step whose calls are shown. */
  private readonly agents = new Map<string, string>();
  private readonly callers = new Map<string, string>();
  private readonly answers = new Set<string>();
  /** The calls of tools that have no result. */
  private readonly open = new Set<OpenCall>();
  private readonly running = new Map<string, Activity>();
  /** Results of tools with `compensate`, by caller. An agent with `stream: false` shows their calls only later. */
  private readonly earlyResults = new Map<string, ToolResultItem[]>();

  constructor(private readonly onChange: (step: string, item: DataItem) => void) {}

  add(event: ChatEvent): void {
    if (event.type === 'step') this.addStep(event);
    if (event.type !== 'items') return;
    const { step, agent, items } = event;
    // A fallback takes a step over without a new start.
    if (agent !== undefined && this.agents.has(step)) this.agents.set(step, agent);
    for (const item of items) {
      if (item.type === 'answer') this.addAnswer(step, item);
      if (item.type === 'result') this.addResult(step, item);
    }
  }

  /** Marks the running calls as stopped, because the turn has ended. */
  finish(): void {
    for (const activity of this.running.values()) this.show(activity, 'stopped');
  }

  private addStep({ step, agent, state, caller, handoff, showsActivity }: StepPart): void {
    if (caller === undefined || state === 'undone') return;
    this.callers.set(step, caller);
    if (!showsActivity) return;
    this.agents.set(step, agent);
    const callingAgent = this.agents.get(caller);
    if (callingAgent !== undefined && !handoff)
      this.show({ id: step, step: caller, agent: callingAgent, tool: agent || 'vote' }, STEP_STATES[state]);
    if (state === 'completed')
      for (const result of this.earlyResults.get(step)?.splice(0) ?? []) this.endCall(step, result);
    // These calls stay open, because a person may retry the step.
    for (const call of this.open) {
      if (call.step === step && call.agent === agent)
        this.show(call, state === 'completed' ? 'stopped' : STEP_STATES[state]);
    }
  }

  private addAnswer(step: string, { id: answer, parts = [] }: AnswerItem): void {
    const agent = this.agents.get(step);
    if (agent === undefined || this.answers.has(answer)) return;
    this.answers.add(answer);
    for (const [index, part] of parts.filter(isCall).entries()) {
      // A delegate appears with its step. An undeclared tool has the same trait, and its name is the model's text.
      if (part.waitsFor === 'agent') continue;
      const { toolCallId } = part;
      const call = { id: `${answer}/${index}`, step, agent, tool: toolNameOf(part), answer, toolCallId };
      this.open.add(call);
      this.show(call, 'running');
    }
  }

  private addResult(step: string, result: ToolResultItem): void {
    if (result.id !== '') return void this.endCall(step, result);
    // The step of a tool with `compensate` knows no answer, and reports on a call of its caller.
    const caller = this.callers.get(step) ?? step;
    if (this.agents.has(caller) && !this.endCall(caller, result))
      this.earlyResults.set(caller, [...(this.earlyResults.get(caller) ?? []), result]);
  }

  /** Returns false if the step has no open call for the result. */
  private endCall(step: string, { id, toolCallId, isDeferred, error }: ToolResultItem): boolean {
    const calls = [...this.open].filter((one) => one.step === step && one.toolCallId === toolCallId);
    const call = id === '' || isDeferred ? calls.at(-1) : calls.find(({ answer }) => answer === id);
    if (call === undefined) return false;
    this.open.delete(call);
    if (error === undefined) this.show(call, 'completed');
    else this.show(call, isRefusalMessage(error) ? 'denied' : 'failed');
    return true;
  }

  private show(activity: Activity, state: State): void {
    const { id, step, agent, tool } = activity;
    if (state === 'running') this.running.set(id, activity);
    else this.running.delete(id);
    const part = { type: 'data-activity', id, data: { step, agent, tool, state } } as const;
    this.onChange(step, { type: 'data', id: `activity/${id}`, part });
  }
}
