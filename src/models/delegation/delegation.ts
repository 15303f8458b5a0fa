/**
 * Offers agents to a model as tools, for one conversation. These tools are not recorded calls: the task records
 * them as steps.
 */
import type { ModelMessage, ToolSet } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import type { AnyAgent } from '../../activities/define-agent';
import type { HandoffOptions } from '../../activities/delegation/call';
import { CallPromise } from '../../activities/delegation/call-promise';
import { omitUndefined } from '../../core/omit-undefined';
import { isCadreError } from '../../core/failures';
import { store } from '../../storage/stored-values';
import { RESULT_BYTES, truncateBytes } from '../cut-bytes';
import { withFilesOf } from '../handed-files';
import type { ToolRun } from '../tools/tool-run';
import { untrusted } from '../tools/untrusted';
import type { Delegate, Delegates } from './delegates';
import { toolInput } from './tool-input';
import { transcript } from './transcript';

export class Delegation {
  readonly tools: ToolSet = {};
  private handoff: { readonly agent: AnyAgent; readonly input: unknown } | undefined;
  /** Rejects the tools that wait for a result. */
  private readonly waiting: ((error: unknown) => void)[] = [];

  constructor(
    private readonly name: string,
    delegates: Delegates,
    private readonly context: AgentContext,
    private readonly run: ToolRun,
  ) {
    for (const [tool, { isHandoff, ...delegate }] of delegates) {
      const { agent } = delegate;
      const { inputSchema, inputOf } = toolInput(agent, isHandoff);
      this.tools[tool] = {
        description: isHandoff
          ? `Hands the conversation to ${agent.name}, which then gives the answer: ${agent.description}`
          : agent.description,
        inputSchema,
        execute: (given: unknown) =>
          isHandoff ? this.choose(agent, inputOf(given)) : this.call(delegate, inputOf(given)),
      };
    }
  }

  /** True once the model has chosen an agent that continues the conversation. */
  get handsOver(): boolean {
    return this.handoff !== undefined;
  }

  /** Gives the conversation to the chosen agent, and returns its output. `namesUser`: see {@link transcript}. */
  async handOver(messages: readonly ModelMessage[], namesUser: boolean): Promise<unknown> {
    const { agent, input } = this.handoff as NonNullable<typeof this.handoff>;
    // The conversation includes the results of the last tools.
    this.run.beforeCall();
    const conversation = await store(this.context.artifacts, transcript(this.name, messages, namesUser), 0);
    const options: HandoffOptions = { ...this.trust(), conversation: withFilesOf(messages, conversation) };
    this.context.decide({ type: 'handedOff', rationale: `The conversation was handed to ${agent.name}` });
    return this.context.call(agent, input, options);
  }

  private choose(agent: AnyAgent, input: unknown): string {
    this.handoff ??= { agent, input };
    return `${this.handoff.agent.name} continues the conversation.`;
  }

  private async call({ agent, onFailure, ...options }: Delegate, input: unknown): Promise<string> {
    let isTrusted = false;
    try {
      this.run.throwIfEnded();
      const output = await new Promise((resolve, reject) => {
        this.waiting.push(reject);
        const result = this.context.call(agent, input, { ...this.trust(), ...omitUndefined(options) });
        isTrusted = result instanceof CallPromise && result.isTrusted;
        result.then(resolve, reject);
      });
      return this.shown(agent, isTrusted, typeof output === 'string' ? output : JSON.stringify(output));
    } catch (error) {
      if (onFailure === 'return' && isCadreError(error) && error.type !== 'CallInvalid')
        throw new Error(this.shown(agent, isTrusted, error.message), { cause: error });
      this.run.end(error);
      for (const reject of this.waiting) reject(error);
      throw error;
    }
  }

  private trust(): { readonly trusted?: false } {
    return this.run.hasReadUntrusted ? { trusted: false } : {};
  }

  private shown({ name }: AnyAgent, isTrusted: boolean, text: string): string {
    const short = truncateBytes(text, RESULT_BYTES);
    if (isTrusted) return short;
    this.run.readsAgent();
    return untrusted(`agent ${name}`, short);
  }
}
