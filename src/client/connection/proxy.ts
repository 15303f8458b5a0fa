/**
 * Finds the HTTP proxy for workers in the environment. Clients do not need this: gRPC for Node reads the same
 * variables.
 */
import { BlockList, isIPv4 } from 'node:net';

/** Proxy settings in the format of `NativeConnection`. */
export interface ProxyConnection {
  readonly type: 'http-connect';
  /** Address of the Temporal server as `host:port`. */
  readonly targetHost: string;
  readonly basicAuth?: { readonly username: string; readonly password: string };
}

/** Addresses of this machine, which a proxy cannot reach. */
export const LOOPBACK = /^(127\.0\.0\.1|localhost|\[::1\]):/;

/**
 * Returns the proxy for `address` from `grpc_proxy`, `https_proxy` or `http_proxy`. Returns undefined if
 * there is none.
 */
export function proxyTo(address: string, env: NodeJS.ProcessEnv = process.env): ProxyConnection | undefined {
  const given = env['grpc_proxy'] || env['https_proxy'] || env['http_proxy'];
  if (!given || LOOPBACK.test(address) || isExcepted(address, env)) return undefined;
  const url = URL.canParse(given) ? new URL(given) : undefined;
  if (url?.protocol !== 'http:') return undefined;
  const targetHost = `${url.hostname}:${url.port || '80'}`;
  if (url.username === '') return { type: 'http-connect', targetHost };
  const basicAuth = {
    username: decodeURIComponent(url.username),
    password: decodeURIComponent(url.password),
  };
  return { type: 'http-connect', targetHost, basicAuth };
}

/**
 * Returns true if `no_grpc_proxy` or `no_proxy` excludes the host by its name, by the end of its name, or by
 * a range of addresses.
 */
function isExcepted(address: string, env: NodeJS.ProcessEnv): boolean {
  const host = address.replace(/:\d+$/, '');
  const entries = (env['no_grpc_proxy'] || env['no_proxy'] || '').split(',').map((entry) => entry.trim());
  return entries.some((entry) => entry !== '' && (host.endsWith(entry) || isWithin(entry, host)));
}

function isWithin(range: string, host: string): boolean {
  const [network = '', bits = ''] = range.split('/');
  if (!isIPv4(host) || !isIPv4(network) || !/^([12]?\d|3[0-2])$/.test(bits)) return false;
  const list = new BlockList();
  list.addSubnet(network, Number(bits));
  return list.check(host);
}
