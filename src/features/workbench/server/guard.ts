/**
 * Decides which requests the server answers. Other pages in the same browser, and other programs on the same machine, can
 * reach the port, too.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

export interface Refused {
  readonly status: 401 | 403;
  readonly message: string;
}

export class Guard {
  /** `hosts`: values of the `Host` header under which the page is served, such as `127.0.0.1:7400`. */
  constructor(
    private readonly token: string,
    private readonly hosts: readonly string[],
  ) {}

  /**
   * Returns why a request is refused, or undefined. A wrong `Host` means that a foreign name points to this machine (DNS
   * rebinding). A wrong `Origin` means that another page sent the request.
   */
  refusal({ headers }: Pick<IncomingMessage, 'headers'>, needsToken: boolean): Refused | undefined {
    const { host = '', origin } = headers;
    if (!this.hosts.includes(host)) {
      return { status: 403, message: `This server does not answer for the host ${JSON.stringify(host)}` };
    }
    if (origin !== undefined && !this.hosts.includes(origin.replace(/^https?:\/\//, ''))) {
      return { status: 403, message: 'The request comes from another page' };
    }
    if (!needsToken || this.hasToken(headers.authorization)) return undefined;
    return { status: 401, message: 'The token is missing or wrong: open the link that the command printed' };
  }

  private hasToken(authorization = ''): boolean {
    // Hashes have the same length, and comparing them takes the same time for every wrong token.
    return timingSafeEqual(sha256(authorization), sha256(`Bearer ${this.token}`));
  }
}

function sha256(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
