import { isRecord } from '../../core/values/json';
import { makeGoal } from '../../core/task/input';
import type { TaskState } from '../../core/event-log/state';

/** Marks a goal that an earlier version generated. A fork reuses no recorded calls, so its prompts may change. */
export function markGeneratedGoal<Past extends { readonly input: unknown; readonly state: TaskState }>(
  past: Past,
): Past {
  const { input, state } = past;
  if (!isRecord(input) || typeof input['task'] !== 'string') return past;
  if (state.goal !== makeGoal(input['task'], input['input'])) return past;
  return { ...past, input: { ...input, generatedGoal: true }, state: { ...state, generatedGoal: true } };
}
