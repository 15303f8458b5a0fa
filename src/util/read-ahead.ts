/** Returns a request that has begun early. Its failure counts only if it is awaited. */
export function readAhead<Result>(reading: Promise<Result>): Promise<Result> {
  reading.catch(() => undefined);
  return reading;
}
