/** Detects that a task's function reads the clock or a random number, which differ in a replay. */
import { runInThisContext } from 'node:vm';
import type { SourceField } from '../../core/source/error-source';
import { findSource } from '../find-source';

export interface UnrecordedRead extends SourceField {
  /** The expression, such as `Date.now()`. */
  readonly expression: string;
  /** The function of the context that replaces it. */
  readonly instead: 'now' | 'random';
}

type Callable = (...given: unknown[]) => unknown;

/** Jest gives tests their own global object, but configuration files are loaded with that of Node. */
export const GLOBALS = new Set([globalThis, runInThisContext('globalThis') as typeof globalThis]);

/** The global objects with methods that return changing values, by their path. */
const METHODS = [
  [
    'Temporal.Now',
    ['instant', 'zonedDateTimeISO', 'plainDateTimeISO', 'plainDateISO', 'plainTimeISO'],
    'now',
  ],
  ['performance', ['now'], 'now'],
  ['Math', ['random'], 'random'],
  ['crypto', ['randomUUID', 'getRandomValues'], 'random'],
] as const;

const warned = new Set<string>();

/** Reports the first read until the returned function is called. The reads return their usual values. */
export function watchUnrecordedReads(onRead: (read: UnrecordedRead) => void): () => void {
  let isWatching = true;
  const report = (expression: string, instead: UnrecordedRead['instead']): void => {
    if (!isWatching) return;
    isWatching = false;
    onRead({ expression, instead, ...findSource(new Error(expression)) });
  };
  const restores: (() => void)[] = [];
  const watch = (owner: object, name: string, handler: ProxyHandler<Callable>): void => {
    const original = Reflect.get(owner, name) as Callable;
    const isOwn = Object.hasOwn(owner, name);
    Reflect.set(owner, name, new Proxy(original, handler));
    restores.unshift(() =>
      isOwn ? Reflect.set(owner, name, original) : Reflect.deleteProperty(owner, name),
    );
  };
  const calls = (expression: string, instead: UnrecordedRead['instead']): ProxyHandler<Callable> => ({
    apply(target, self, given) {
      report(expression, instead);
      return Reflect.apply(target, self, given);
    },
  });
  for (const scope of GLOBALS) {
    for (const [path, methods, instead] of METHODS) {
      const owner = findGlobal(scope, path) ?? {};
      for (const method of methods)
        if (method in owner) watch(owner, method, calls(`${path}.${method}()`, instead));
    }
    watch(scope, 'Date', {
      ...calls('Date()', 'now'),
      // `Date` may itself be a proxy, as in a crash test, so its `now` is not overwritten.
      get(target, name) {
        const value = Reflect.get(target, name) as Callable;
        return name === 'now' ? new Proxy(value, calls('Date.now()', 'now')) : value;
      },
      construct(target, given, subclass) {
        if (given.length === 0) report('new Date()', 'now');
        return Reflect.construct(target, given, subclass) as object;
      },
    });
    // Keeps `date.constructor === Date` true.
    const { prototype } = scope.Date;
    const { constructor } = prototype;
    Reflect.set(prototype, 'constructor', scope.Date);
    restores.unshift(() => Reflect.set(prototype, 'constructor', constructor));
  }
  return () => {
    isWatching = false;
    for (const restore of restores) restore();
  };
}

function findGlobal(scope: object, path: string): object | undefined {
  return path
    .split('.')
    .reduce<object | undefined>(
      (owner, name) => owner && (Reflect.get(owner, name) as object | undefined),
      scope,
    );
}

/** Returns a clause such as "reads `Date.now()` at tasks.ts:12". */
export function formatRead({ expression, source }: UnrecordedRead): string {
  return `reads \`${expression}\`${source === undefined ? '' : ` at ${source}`}`;
}

/** Emits a process warning, once for each task and place. */
export function warnOfRead(task: string, read: UnrecordedRead): void {
  const message = `The function \`run\` of the task "${task}" ${formatRead(read)}. If a call depends on the value, the task stops with CodeChanged after a restart. Use \`${read.instead}()\` from the context, or get the value from an agent.`;
  if (warned.has(message)) return;
  warned.add(message);
  process.emitWarning(message, { code: 'CADRE_UNRECORDED_VALUE' });
}
