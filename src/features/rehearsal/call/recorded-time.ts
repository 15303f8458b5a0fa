/** Finds the time that a function of the team has read. Its record was written a little later, but its result may tell. */
import { RecordedClock } from './recorded-clock';

export interface RecordedResult {
  /** In ms since 1970. */
  readonly at: number;
  readonly text: string;
}

/** Minutes with optional seconds and ms, or the seconds and ms since 1970. */
const TIME = /\d:(\d\d)(?::(\d\d)(?:[.,](\d{3}))?)?|\b(\d{10})(\d{3})?\b/g;
/** In ms. All time zones are a multiple of this apart. */
const QUARTER_HOUR = 15 * 60_000;
/** In ms. Longest time between a read of the clock and the record. */
const DELAY_MAXIMUM = 90_000;

/** Runs `work` at the time of the record. Runs it again if the recorded text shows that the function saw an earlier time. */
export async function runAtRecordedTime<Result>(
  { at, text }: RecordedResult,
  work: (clock: RecordedClock) => Promise<Result>,
  toText: (result: Result) => string,
): Promise<Result> {
  const clock = new RecordedClock([at]);
  const result = await work(clock);
  const times = clock.reads === 0 ? [] : findTimes({ at, text }, toText(result));
  return times.every((time) => time === at) ? result : work(new RecordedClock(times));
}

/** Returns the most precise times that the recorded text has from the clock, in their order. */
function findTimes({ at, text }: RecordedResult, made: string): number[] {
  const shared = new Set(made.match(TIME));
  const found = [...text.matchAll(TIME)].flatMap(([whole, minutes, seconds, ms, epoch, epochMs]) => {
    const precision = (ms ?? epochMs) ? 1 : (seconds ?? epoch) ? 1000 : 60_000;
    const start = Number(epoch ?? Number(minutes) * 60 + Number(seconds ?? 0)) * 1000;
    const offset = (start + Number(ms ?? epochMs ?? 0)) % QUARTER_HOUR;
    const delay = (at - offset) % QUARTER_HOUR;
    // A time in both texts is either the time of the record, or comes from the input.
    if (delay >= precision + (shared.has(whole) ? 0 : DELAY_MAXIMUM)) return [];
    return [{ precision, time: Math.min(at, at - delay + precision - 1) }];
  });
  const finest = Math.min(...found.map(({ precision }) => precision));
  const times = found.filter(({ precision }) => precision === finest).map(({ time }) => time);
  return [...new Set(times)].sort((a, b) => a - b);
}
