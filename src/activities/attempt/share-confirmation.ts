/** Time in ms for which a confirmation also counts for further writes. Temporal Cloud bills each one. */
const SHARED_FOR = 100;

/** Returns a function that calls `confirm`, unless it can return the answer to a very recent call. */
export function shareConfirmation(confirm: () => Promise<void>): () => Promise<void> {
  let latest: { readonly askedAt: number; readonly answer: Promise<void> } | undefined;
  return () => {
    const now = performance.now();
    if (latest === undefined || now - latest.askedAt > SHARED_FOR)
      latest = { askedAt: now, answer: confirm() };
    return latest.answer;
  };
}
