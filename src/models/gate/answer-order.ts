/**
 * Runs the calls of one answer in their order. Neighbours that may overlap form a group, and a group starts when all
 * earlier calls have ended.
 *
 * 1. A write tool is alone in its group. So is a call that asks a person, because a question ends the attempt.
 * 2. The calls of a chat's page in one group share a question.
 * 3. Calls pass the gate one after the other, and see only the outcomes of earlier groups. So every attempt decides alike.
 * 4. A step never ends in the attempt that starts it, so a later attempt runs the groups after it.
 */
import type { AgentContext } from '../../activities/agent-context';
import { BrowserQuestion } from '../tools/browser-question';
import type { AiTool } from '../tools/tool-types';
import type { EarlierCall } from './types';

/** `alone`: no other call runs meanwhile. Otherwise the call may overlap with neighbours of the same lane. */
export type Lane = 'alone' | 'server' | 'browser';

/** A call whose group has started. */
export interface Admission {
  /** The calls of the answer that it has waited for. Undefined if no model has made the call. */
  readonly waited: readonly EarlierCall[] | undefined;
  /** Waits until the call can ask a person without interrupting another one. */
  isolate(): Promise<void>;
  /** Lets the next call pass the gate. */
  admitNext(): void;
  /** Adds a call of the page to the question of its group. Resolves when the question is complete. */
  shareQuestion(add: (question: BrowserQuestion) => void): Promise<BrowserQuestion>;
}

interface Signal {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
}

interface Group {
  readonly lane: Lane;
  readonly calls: OrderedCall[];
  readonly closed: Signal;
  question?: BrowserQuestion;
}

interface OrderedCall {
  readonly toolCallId: string;
  name: string;
  /** `announced`: the AI SDK has accepted its input. `skipped`: it takes no part in the order. */
  stage: 'unseen' | 'announced' | 'started' | 'admitted' | 'skipped';
  /** Present if an equal call must wait for this one. */
  identity?: string | undefined;
  ending?: EarlierCall;
  readonly passed: Signal;
  /** Resolves when all earlier calls have passed the gate. */
  readonly isNext: Promise<unknown>;
  readonly joined: Signal;
  readonly ended: Signal;
}

export interface AnswerCall {
  readonly toolCallId: string;
  readonly toolName: string;
  readonly providerExecuted?: boolean | undefined;
}

/** Returns what later calls may know about one that has ended. `input`: undefined if the AI SDK has refused it. */
export type DescribeEnding = (call: AnswerCall, input: unknown, isDone: boolean) => EarlierCall;

export class AnswerOrder {
  private readonly calls: OrderedCall[] = [];
  private group: Group | undefined;

  /** `isExempt`: true for a tool that keeps its own order, before all others. */
  constructor(
    private readonly context: AgentContext,
    answer: readonly AnswerCall[],
    private readonly isExempt: (name: string) => boolean,
    private readonly describeEnding: DescribeEnding,
  ) {
    for (const { toolCallId, toolName } of answer.filter(({ providerExecuted }) => !providerExecuted)) {
      const last = this.calls.at(-1);
      const isNext = Promise.all([last?.isNext, last?.passed.promise]).then(() => undefined);
      const signals = { passed: makeSignal(), joined: makeSignal(), ended: makeSignal() };
      this.calls.push({ toolCallId, name: toolName, stage: 'unseen', isNext, ...signals });
    }
    const last = this.calls.at(-1);
    void Promise.all([last?.isNext, last?.passed.promise]).then(() => this.group?.closed.resolve());
  }

  /** The AI SDK announces all valid calls of an answer before it starts the first. A hook may have repaired the name. */
  announce(toolCallId: string, name: string): void {
    const call = this.find('unseen', toolCallId, name) ?? this.find('unseen', toolCallId);
    if (call === undefined) return;
    Object.assign(call, { name, stage: 'announced' });
    if (this.isExempt(name)) skip(call);
  }

  /** Runs a tool's `execute`, and notes its end. */
  async track<Result>(
    toolCallId: string,
    name: string,
    input: unknown,
    execute: () => Result,
  ): Promise<Result> {
    this.skipInvalid();
    const call = this.find('announced', toolCallId, name);
    if (call === undefined) return execute();
    call.stage = 'started';
    let isDone = false;
    try {
      const result = await execute();
      isDone = true;
      return result;
    } finally {
      call.ending = this.describeEnding({ toolCallId, toolName: name }, input, isDone);
      end(call);
    }
  }

  /** Waits until a call may pass the gate. Returns undefined if it takes no part in the order. */
  admit(toolCallId: string, name: string, lane: Lane, identity?: string): Promise<Admission> | undefined {
    const call = this.find('started', toolCallId, name);
    if (call === undefined) return undefined;
    Object.assign(call, { stage: 'admitted', identity });
    return call.isNext.then(() => this.join(call, lane));
  }

  private async join(call: OrderedCall, lane: Lane): Promise<Admission> {
    const { group: last } = this;
    const isRepeat = call.identity !== undefined && last?.calls.some((one) => one.identity === call.identity);
    const fits = last !== undefined && lane !== 'alone' && lane === last.lane && !isRepeat;
    let group = fits ? last : await this.openGroup(lane);
    group.calls.push(call);
    const earlier = this.calls.slice(0, this.calls.indexOf(call));
    return {
      waited: earlier.flatMap((one) => (group.calls.includes(one) ? [] : (one.ending ?? []))),
      isolate: async () => {
        group.calls.pop();
        group = await this.openGroup('alone');
        group.calls.push(call);
      },
      admitNext: call.passed.resolve,
      shareQuestion: async (add) => {
        add((group.question ??= new BrowserQuestion(this.context)));
        call.joined.resolve();
        await group.closed.promise;
        await Promise.all(group.calls.map(({ joined }) => joined.promise));
        return group.question;
      },
    };
  }

  private async openGroup(lane: Lane): Promise<Group> {
    const { group: last } = this;
    const group = (this.group = { lane, calls: [], closed: makeSignal() });
    last?.closed.resolve();
    await Promise.all(last?.calls.map(({ ended }) => ended.promise) ?? []);
    return group;
  }

  private skipInvalid(): void {
    for (const call of this.calls.filter(({ stage }) => stage === 'unseen')) {
      const { toolCallId, name } = call;
      call.ending = this.describeEnding({ toolCallId, toolName: name }, undefined, false);
      skip(call);
    }
  }

  /** Some servers give several calls one id. */
  private find(stage: OrderedCall['stage'], toolCallId: string, name?: string): OrderedCall | undefined {
    return this.calls.find(
      (call) => call.stage === stage && call.toolCallId === toolCallId && call.name === (name ?? call.name),
    );
  }
}

/** Returns a tool whose calls take part in the order of their answer. */
export function withOrder(name: string, tool: AiTool, readOrder: () => AnswerOrder | undefined): AiTool {
  const { execute, onInputAvailable } = tool;
  if (execute === undefined) return tool;
  const ordered: Pick<AiTool, 'execute' | 'onInputAvailable'> = {
    onInputAvailable: (options: Parameters<NonNullable<typeof onInputAvailable>>[0]) => {
      readOrder()?.announce(options.toolCallId, name);
      return onInputAvailable?.(options);
    },
    execute: (input, options) => {
      const run = (): unknown => execute(input, options);
      return readOrder()?.track(options.toolCallId, name, input, run) ?? run();
    },
  };
  return { ...tool, ...ordered };
}

function skip(call: OrderedCall): void {
  call.stage = 'skipped';
  end(call);
}

function end({ passed, joined, ended }: OrderedCall): void {
  for (const signal of [passed, joined, ended]) signal.resolve();
}

function makeSignal(): Signal {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
