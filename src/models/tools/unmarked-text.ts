import type { AttemptState } from '../../activities/attempt/attempt-state';

/** Returns true if the conversation may have a stranger's text that no mark shows. A handoff passes this on. */
export function mayHaveUnmarkedText(
  { team, authors, replacement, hasPromptedSharedData }: AttemptState,
  agent: string,
): boolean {
  // Knowledge and notes do not record who wrote them.
  if (hasPromptedSharedData || authors?.hasUnmarkedText) return true;
  // A replacement has the input of the agents before it.
  const readers = [agent, ...(replacement?.replaced ?? []).map((one) => one.agent)];
  return readers.some((name) => team?.get(name)?.trusted === false);
}
