/** Records the results of the agent's `repairToolCall`. It may ask a model, and a person must approve the call that then runs. */
import type { LanguageModelV3ToolCall } from '@ai-sdk/provider';
import { failureInfo } from '../../core/errors/failure-info';
import type { LoopSettings } from './conversation-options';
import type { Repair, ToolSlot } from './open-step';
import type { Conversing } from './transcript';

type RepairHook = NonNullable<LoopSettings['experimental_repairToolCall']>;

/** Returns the settings that replace the agent's hook. A recorded repair also applies if a deployment has removed the hook. */
export function recordRepairs({ transcript, context, tools }: Conversing<unknown>, settings: object): object {
  const hook = (Reflect.get(settings, 'repairToolCall') ??
    Reflect.get(settings, 'experimental_repairToolCall')) as RepairHook | undefined;
  if (hook === undefined && !transcript.step?.slots.some(({ repair }) => repair)) return {};
  const taken = new WeakSet<ToolSlot>();
  const recorded: RepairHook = async (options) => {
    const slot = transcript.step?.slots.find(
      (one) => !taken.has(one) && isSameCall(one.original, options.toolCall),
    );
    if (slot === undefined) return hook?.(options) ?? null;
    taken.add(slot);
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
    const name = `${slot.original.toolName}: repair`;
    const call = {
      kind: 'tool',
      name,
      request: slot.place,
      run,
      unpaid: (): boolean => true,
      trace: false,
    } as const;
    // The SDK would show any error to the model.
    slot.repair ??= await context.calls.run(slot.placeRepair(call)).catch((error: unknown) => {
      tools.end(error);
      throw error;
    });
    if (slot.repair.error !== undefined) throw new Error(slot.repair.error);
    return slot.repair.call ? slot.call : null;
  };
  return { repairToolCall: recorded, experimental_repairToolCall: recorded };
}

function isSameCall(one: LanguageModelV3ToolCall, other: LanguageModelV3ToolCall): boolean {
  return one.toolCallId === other.toolCallId && one.toolName === other.toolName && one.input === other.input;
}
