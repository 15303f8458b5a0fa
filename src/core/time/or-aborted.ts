/**
 * Returns the result of `work`. Rejects with the reason of `signal` if it aborts first. `work` then
 * continues, but its result is ignored.
 */
export async function orAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  work.catch(() => undefined);
  // Node warns about many listeners on one signal, so use a separate signal for each call.
  const own = AbortSignal.any([signal]);
  let stop = (): void => undefined;
  const aborted = new Promise<never>((_resolve, reject) => {
    stop = () => reject(own.reason as Error);
    if (own.aborted) stop();
    else own.addEventListener('abort', stop, { once: true });
  });
  return Promise.race([work, aborted]).finally(() => own.removeEventListener('abort', stop));
}
