import { reporting } from '../client/connection/lost-server';

type Method = (...args: never[]) => unknown;

/** Groups methods of `api`, as in `client.breakers`. They throw ServerUnreachable if the server does not answer. */
export function methodGroup<Api, Name extends keyof Api>(api: Api, ...names: Name[]): Pick<Api, Name> {
  const methods = names.map((name) => [name, reporting((api[name] as Method).bind(api))]);
  return Object.fromEntries(methods) as Pick<Api, Name>;
}
