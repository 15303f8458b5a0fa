/**
 * Moves `Date` and `Temporal.Now` forward for the function `run` of a restarted task. A replay in a test follows within
 * milliseconds, so a function that reads the clock would otherwise often make the same calls.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { GLOBALS } from '../../activities/run/unrecorded-reads';

/** 400 days, 13 hours, 7 minutes and 11.123 seconds: the year, the weekday and each smaller unit change. */
const SHIFT = (((400 * 24 + 13) * 60 + 7) * 60 + 11) * 1000 + 123;

const isLater = new AsyncLocalStorage<true>();
let users = 0;
let restores: readonly (() => void)[] = [];

/** Runs `work` with the later date. Other code that runs meanwhile gets the real one. */
export async function withLaterDate<Result>(work: () => Promise<Result>): Promise<Result> {
  if ((users += 1) === 1) restores = replaceClocks();
  try {
    return await isLater.run(true, work);
  } finally {
    if ((users -= 1) === 0) for (const restore of restores) restore();
  }
}

function replaceClocks(): (() => void)[] {
  // The global objects may share one `Temporal`.
  const temporals = new Set(GLOBALS.values().map((scope) => scope.Temporal));
  return [...GLOBALS.values().map(replaceDate), ...temporals.values().map(replaceTemporalNow)];
}

function replaceDate(scope: typeof globalThis): () => void {
  const { Date: real } = scope;
  scope.Date = shifted(real);
  return () => void (scope.Date = real);
}

function replaceTemporalNow(temporal: typeof Temporal): () => void {
  const { Now: real } = temporal;
  const instant = (): Temporal.Instant =>
    real.instant().add({ milliseconds: isLater.getStore() ? SHIFT : 0 });
  const zoned = (zone: Temporal.TimeZoneLike = real.timeZoneId()): Temporal.ZonedDateTime =>
    instant().toZonedDateTimeISO(zone);
  const later: typeof real = {
    timeZoneId: real.timeZoneId,
    instant,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone) => zoned(zone).toPlainTime(),
  };
  Reflect.set(temporal, 'Now', later);
  return () => void Reflect.set(temporal, 'Now', real);
}

function shifted(real: DateConstructor): DateConstructor {
  const now = (): number => real.now() + (isLater.getStore() ? SHIFT : 0);
  return new Proxy(real, {
    get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
    apply: () => new real(now()).toString(),
    construct: (target, given, subclass) =>
      Reflect.construct(target, given.length === 0 ? [now()] : given, subclass) as Date,
  });
}
