import { reporting } from '../client/connection/lost-server';

type Method = (...args: never[]) => unknown;

/**
 * Group of client methods, such as `client.breakers`. The group is also a function that calls its first
 * method: version 0.1 had `client.breakers()`.
 */
export type MethodGroup<Api, First extends keyof Api, Others extends keyof Api> = Pick<Api, First | Others> &
  (Api[First] extends (...args: infer Args) => infer Answer
    ? {
        /** @deprecated Use a method of the group, such as `list()` or `read()`. */
        (...args: Args): Answer;
      }
    : never);

/** Groups methods of `api`. The methods throw ServerUnreachable if the server does not answer. */
export function methodGroup<Api, First extends keyof Api, Others extends keyof Api>(
  api: Api,
  first: First,
  ...others: Others[]
): MethodGroup<Api, First, Others> {
  const bound = (name: keyof Api): Method => reporting((api[name] as Method).bind(api));
  const group = bound(first);
  const methods = [first, ...others].map((name) => [name, bound(name)]);
  return Object.assign(group, Object.fromEntries(methods)) as MethodGroup<Api, First, Others>;
}
