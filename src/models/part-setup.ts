import type { AgentContext } from '../activities/agent-context';
import type { AttemptState } from '../activities/attempt/attempt-state';
import type { CheckedAgent } from './checked-agent';
import type { StepTranscript } from './loop/transcript';
import type { PreparedSettings } from './prepare';
import type { Turn } from './thread/turn';
import type { ToolRun } from './tools/tool-run';

/** The values from which a part is opened. */
export interface PartSetup<Input, Output> {
  readonly agent: CheckedAgent<Input, Output>;
  /** The model agents that this one has replaced in its step, in their order. */
  readonly replaced: readonly CheckedAgent<unknown, unknown>[];
  readonly input: Input;
  readonly context: AgentContext;
  readonly attempt: AttemptState;
  readonly prepared: PreparedSettings;
  readonly turn: Turn<Input> | undefined;
  readonly transcript: StepTranscript;
  readonly tools: ToolRun;
  /** The paragraphs that describe the agent's `output` to the model. */
  readonly outputParagraphs: readonly string[];
}
