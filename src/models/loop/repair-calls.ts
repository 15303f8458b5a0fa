/** Records the results of the agent's `repairToolCall`. It may ask a model, and a person must approve the call that then runs. */
import type { LanguageModelV3ToolCall } from '@ai-sdk/provider';
import { failureInfo } from '../../core/errors/failure-info';
import type { LoopSettings } from './conversation-options';
import type { Repair, RequestedCall } from './open-step';
import type { Conversing } from './transcript';

type RepairHook = NonNullable<LoopSettings['repairToolCall']>;

/** Returns the settings that replace the agent's hook. A recorded repair also applies if a deployment has removed the hook. */
export function recordRepairs(
  { transcript, context, tools }: Conversing<unknown>,
  settings: LoopSettings,
): object {
  const hook = settings.repairToolCall ?? settings.experimental_repairToolCall;
  if (hook === undefined && !transcript.step?.requestedCalls.some(({ repair }) => repair)) return {};
  const taken = new WeakSet<RequestedCall>();
  const recorded: RepairHook = async (options) => {
    const requested = transcript.step?.requestedCalls.find(
      (one) => !taken.has(one) && isSameCall(one.original, options.toolCall),
    );
    if (requested === undefined) return hook?.(options) ?? null;
    taken.add(requested);
    const run = async (): Promise<Repair> => {
      try {
        const call = await hook?.(options);
        return call ? { call: { toolName: call.toolName, input: call.input } } : {};
      } catch (error) {
        context.signal.throwIfAborted();
        tools.throwIfEnded();
        return { error: failureInfo(error).message };
      }
    };
    const name = `${requested.original.toolName}: repair`;
    const call = {
      kind: 'tool',
      name,
      request: requested.place,
      run,
      unpaid: (): boolean => true,
      trace: false,
    } as const;
    // The SDK would show any error to the model.
    requested.repair ??= await context.calls.run(requested.placeRepair(call)).catch((error: unknown) => {
      tools.end(error);
      throw error;
    });
    if (requested.repair.error !== undefined) throw new Error(requested.repair.error);
    return requested.repair.call ? requested.call : null;
  };
  return { repairToolCall: recorded };
}

function isSameCall(one: LanguageModelV3ToolCall, other: LanguageModelV3ToolCall): boolean {
  return one.toolCallId === other.toolCallId && one.toolName === other.toolName && one.input === other.input;
}
