/** The score of a batch that was evaluated. */
interface Score {
  readonly score: number;
  readonly interval: readonly [low: number, high: number];
  readonly scorer: string;
}

/** Returns text such as `0.900 (95% interval: 0.595 to 0.982), exact`. */
export function formatScore({ score, interval: [low, high], scorer }: Score): string {
  return `${figure(score)} (95% interval: ${figure(low)} to ${figure(high)}), ${scorer}`;
}

/** Rounds down, so that a score below a minimum never looks equal to it. */
export function figure(score: number): string {
  return (Math.floor(score * 1000 + 1e-7) / 1000).toFixed(3);
}
