/** Keeps a run going if one of its parts fails, so that the other figures are saved. */

/** Time in ms after which a part counts as failed. */
const TIMEOUT = 240_000;

/**
 * Returns the list of `failures`, and `attempt(part, work)`. That function resolves to the result of `work`. If `work`
 * fails or hangs, it adds a failure and resolves to undefined.
 */
function trackAttempts(timeout = TIMEOUT) {
  const failures = [];
  async function attempt(part, work) {
    const { promise: expired, reject } = Promise.withResolvers();
    const timer = setTimeout(() => reject(new Error(`No result within ${timeout / 1000} s`)), timeout);
    try {
      return await Promise.race([work(), expired]);
    } catch (error) {
      console.error(`  FAILED: ${part}: ${error.message}`);
      failures.push({ part, message: error.message.split('\n')[0] });
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }
  return { attempt, failures };
}

module.exports = { trackAttempts };
