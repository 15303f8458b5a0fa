import { CadreError } from '../../core/errors/failures';

export interface MetricsAddress {
  /** Absent: all interfaces. */
  readonly host?: string;
  readonly port: number;
}

/** Reads `PORT`, `HOST:PORT` or `[IPV6]:PORT`. Throws ConfigInvalid. */
export function metricsAddress(given: unknown, field: string): MetricsAddress {
  const text = typeof given === 'number' || typeof given === 'string' ? String(given) : '';
  const [, ipv6, name, port] = /^(?:\[([\da-f:.]+)\]:|([\w.-]+):)?(\d{1,5})$/i.exec(text) ?? [];
  if (port === undefined || Number(port) > 65_535)
    throw new CadreError(
      'ConfigInvalid',
      `Expected ${field} as PORT or HOST:PORT, such as 9464 or 127.0.0.1:9464, got ${JSON.stringify(given)}`,
    );
  const host = ipv6 ?? name;
  return { port: Number(port), ...(host === undefined ? {} : { host }) };
}
