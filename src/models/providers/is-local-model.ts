import { PROVIDERS } from './providers';

const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/;

/** Returns true if `name` (`provider/model`) has a provider without keys, or is `compatible` on a loopback address. */
export function isLocalModel(name: string): boolean {
  const [provider] = name.split('/');
  if (provider !== 'compatible')
    return Object.entries(PROVIDERS).some(([key, one]) => key === provider && !('keyFrom' in one));
  const address = process.env[PROVIDERS.compatible.urlFrom] ?? '';
  return URL.canParse(address) && LOOPBACK.test(new URL(address).hostname);
}
