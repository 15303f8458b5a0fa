/**
 * Supports `toolSearch()`. The SDK remembers the found tools for one run, and would search without Cadre's guards.
 * So a search is a recorded tool like any other, and the results in the finished steps decide which tools the model gets.
 */
import type { LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import type { ToolSet } from 'ai';
import { valueAt } from '../../core/values/json';
import type { AiTool } from '../tools/tool-types';
import type { Answer, Loop } from '../loop/conversation-options';
import { parseShown } from '../loop/open-step';
import { runSilentStep } from './silent-step';

const SEARCH = Symbol.for('vercel.ai.toolSearch');
const NO_USAGE = { inputTokens: {}, outputTokens: {} } as LanguageModelV3GenerateResult['usage'];

export function isToolSearch(tool: object | undefined): boolean {
  return tool !== undefined && Reflect.get(tool, SEARCH) === true;
}

export class ToolSearch {
  /** The settings of the current step that a search depends on. */
  private settings: object = {};

  private constructor(
    private readonly tools: ToolSet,
    private readonly agent: Loop,
  ) {}

  /** Returns undefined unless one of the tools is a search. */
  static of(tools: ToolSet, agent: Loop): ToolSearch | undefined {
    return Object.values(tools).some(isToolSearch) ? new ToolSearch(tools, agent) : undefined;
  }

  /** Returns a search as an ordinary tool, which the SDK does not replace. */
  takeOver(name: string, tool: AiTool): AiTool {
    const execute = (input: unknown): Promise<unknown> => this.search(name, input);
    return isToolSearch(tool) ? Object.assign({}, tool, { [SEARCH]: false, execute }) : tool;
  }

  /** Must run before each step. Returns the active tools that need no search, or that one has found. */
  listLoaded(activeTools: readonly string[], toolsContext: unknown, steps: readonly Answer[]): string[] {
    this.settings = { activeTools, toolsContext };
    const found = steps
      .flatMap(({ toolResults }) => toolResults)
      .flatMap(({ toolName, output }) => (isToolSearch(this.tools[toolName]) ? listFound(output) : []));
    return activeTools.filter((name) => !this.tools[name]?.deferLoading || found.includes(name));
  }

  private async search(toolName: string, input: unknown): Promise<unknown> {
    const answer: LanguageModelV3GenerateResult = {
      content: [{ type: 'tool-call', toolCallId: 'search', toolName, input: JSON.stringify(input) }],
      finishReason: { unified: 'tool-calls', raw: undefined },
      usage: NO_USAGE,
      warnings: [],
    };
    const {
      needsApproval: _asked,
      onInputStart: _start,
      onInputAvailable: _input,
      toModelOutput: _shown,
      ...bare
    } = this.tools[toolName] as AiTool;
    const tools = { ...this.tools, [toolName]: bare as AiTool };
    const { content, toolResults } = await runSilentStep(this.agent, {
      answer,
      tools,
      settings: this.settings,
    });
    for (const part of content) if (part.type === 'tool-error') throw part.error;
    return toolResults[0]?.output;
  }
}

/** Earlier releases have not recorded a search, so its result is the text that the model has read. */
function listFound(output: unknown): unknown[] {
  const tools = valueAt(parseShown(output), ['tools']);
  return Array.isArray(tools) ? tools.map((tool) => valueAt(tool, ['name'])) : [];
}
