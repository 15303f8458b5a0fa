/**
 * Shows a recorded time to one function of the team, through `Date` and `Intl.DateTimeFormat`.
 *
 * All other code gets the real time: concurrent work, timer callbacks, work that outlives the function, and the
 * packages that it calls. A driver with an old clock would sign invalid requests, and expire its connections.
 */
import { AsyncLocalStorage, executionAsyncResource } from 'node:async_hooks';
import { join, sep } from 'node:path';

interface Scope {
  readonly read: () => number;
  isOpen: boolean;
}

const CADRE_FOLDER = join(__dirname, '..', '..', '..') + sep;
const PACKAGE = /^node:|[\\/]node_modules[\\/]/;
/** These packages only tell the time to their caller. */
const DATE_PACKAGE =
  /[\\/]node_modules[\\/](?:dayjs|luxon|moment(?:-timezone)?|@?date-fns(?:-tz)?|@js-joda|@js-temporal|temporal-polyfill|spacetime|chrono-node|@internationalized|@formkit)[\\/]/;
const FRAMES_READ = 20;
/** The clock stands still, so that a request can be repeated. A function that polls it beyond both limits sees it run. */
const STILL_READS = 20;
const STILL_MILLISECONDS = 1000;

const scopes = new AsyncLocalStorage<Scope>();
let users = 0;
let restores: readonly (() => void)[] = [];

export class RecordedClock {
  reads = 0;

  /** `times`: the results of the first reads, in ms since 1970. Later reads get the last one. */
  constructor(private readonly times: readonly number[]) {}

  async run<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    const startedAt = performance.now();
    const read = (): number => {
      const time = this.times[Math.min(this.reads++, this.times.length - 1)] as number;
      const elapsed = Math.floor(performance.now() - startedAt);
      return this.reads > STILL_READS && elapsed > STILL_MILLISECONDS ? time + elapsed : time;
    };
    const scope = { read, isOpen: true };
    if ((users += 1) === 1) restores = [replaceDate(), replaceFormat(), replaceFormatToParts()];
    try {
      return await scopes.run(scope, work);
    } finally {
      scope.isOpen = false;
      if ((users -= 1) === 0) for (const restore of restores) restore();
    }
  }

  /** Returns a function that runs `work` with this clock, and has its properties. */
  bind<Work extends (...given: never[]) => unknown>(work: Work): Work {
    return new Proxy(work, {
      apply: (target, self, given) => this.run(() => Reflect.apply(target, self, given) as unknown),
    });
  }
}

/** Returns `object` with methods that get the real time, even if they are code of the team, such as its own store. */
export function withRealClock<Methods extends object>(object: Methods): Methods {
  const closed: Scope = { read: Date.now, isOpen: false };
  return new Proxy(object, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function') return value;
      return (...given: unknown[]): unknown => scopes.run(closed, () => Reflect.apply(value, target, given));
    },
  });
}

function findScope(): Scope | undefined {
  const scope = scopes.getStore();
  if (!scope?.isOpen) return undefined;
  const resource = executionAsyncResource().constructor?.name;
  return resource !== 'Timeout' && resource !== 'Immediate' && isCalledByTeam() ? scope : undefined;
}

function isCalledByTeam(): boolean {
  const prepareStackTrace: unknown = Reflect.get(Error, 'prepareStackTrace');
  const { stackTraceLimit } = Error;
  try {
    Error.stackTraceLimit = FRAMES_READ;
    Error.prepareStackTrace = (_error, frames) => frames.map((frame) => frame.getFileName());
    const [own, ...files] = new Error().stack as unknown as (string | undefined)[];
    const caller = files.find((file) => file && file !== own && !DATE_PACKAGE.test(file));
    return caller !== undefined && !PACKAGE.test(caller) && !caller.startsWith(CADRE_FOLDER);
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}

/** Uses a getter, so that other code keeps the real constructor. */
function replaceDate(): () => void {
  let real = Date;
  const now = (): number => findScope()?.read() ?? real.now();
  const recorded = new Proxy(real, {
    get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
    apply: (target) => new target(now()).toString(),
    construct: (target, given, subclass) =>
      Reflect.construct(target, given.length === 0 ? [now()] : given, subclass) as Date,
  });
  Object.defineProperty(globalThis, 'Date', {
    configurable: true,
    get: () => (findScope() ? recorded : real),
    set(value: DateConstructor) {
      real = value;
    },
  });
  return () =>
    void Object.defineProperty(globalThis, 'Date', { configurable: true, writable: true, value: real });
}

function replaceFormat(): () => void {
  const { prototype } = Intl.DateTimeFormat;
  const real = Object.getOwnPropertyDescriptor(prototype, 'format') as PropertyDescriptor;
  Object.defineProperty(prototype, 'format', {
    get(this: Intl.DateTimeFormat) {
      const format = real.get?.call(this) as Intl.DateTimeFormat['format'];
      return findScope() ? (date?: Date | number) => format(date ?? findScope()?.read()) : format;
    },
  });
  return () => void Object.defineProperty(prototype, 'format', real);
}

function replaceFormatToParts(): () => void {
  const { prototype } = Intl.DateTimeFormat;
  const real = Reflect.get(prototype, 'formatToParts');
  prototype.formatToParts = function (this: Intl.DateTimeFormat, date?: Date | number) {
    return real.call(this, date ?? findScope()?.read());
  };
  return () => void (prototype.formatToParts = real);
}
