import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { type IncomingMessage, type ServerResponse, createServer, request as send } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import type { PageFailure } from '../../workbench/api';
import { Guard } from '../../workbench/server/guard';
import { HOST, answerWithoutApi, listLocalHosts, listen } from '../../workbench/server/serve-page';
import type { PageAccess } from './worker-messages';

/** Time in ms for which a replaced process may finish its responses. The workbench then reconnects. */
const RESPONSE_GRACE = 60_000;

const NO_WORKER: PageFailure = {
  type: 'PageServerGone',
  message: 'The worker is not running.',
  fix: 'The terminal of `cadre dev` shows the cause. This page reconnects when the worker has started.',
};

/**
 * Gives the workbench one address, and forwards its requests to the newest worker process, which checks the token.
 * Without such a process, it serves the files of the page itself.
 */
export class PageProxy {
  private readonly server = createServer((request, response) => {
    this.forward(request, response).catch(() => response.destroy());
  });
  private readonly token = process.env['CADRE_UI_TOKEN'] || randomBytes(24).toString('base64url');
  private readonly events = new EventEmitter().setMaxListeners(0);
  /** Open responses, with the port that each one comes from. */
  private readonly open = new Map<ServerResponse, number>();
  private target: number | undefined;
  private isPaused = true;

  /** Throws ConfigInvalid if `port` is given and in use. */
  listen(port: number | undefined): Promise<void> {
    return listen(this.server, port);
  }

  get access(): PageAccess {
    return { proxyPort: (this.server.address() as AddressInfo).port, token: this.token };
  }

  get link(): string {
    return `http://${HOST}:${this.access.proxyPort}/#token=${this.token}`;
  }

  /** Makes new requests wait for {@link resume}, so that they see the changed configuration. */
  pause(): void {
    this.isPaused = true;
  }

  /** Forwards requests to `port`. Without a port, API calls fail. */
  resume(port: number | undefined): void {
    this.target = port;
    this.isPaused = false;
    this.events.emit('resume');
  }

  /** Resolves when the open responses from `port` have ended, or their time is up. */
  async drain(port: number): Promise<void> {
    const closed = [...this.open].flatMap(([response, from]) =>
      from === port ? [once(response, 'close')] : [],
    );
    await Promise.race([Promise.allSettled(closed), setTimeout(RESPONSE_GRACE, undefined, { ref: false })]);
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  private async forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (this.isPaused) await once(this.events, 'resume');
    if (response.destroyed) return;
    const { target: port } = this;
    if (port === undefined) return this.answerAlone(request, response);
    const { method, url: path, headers } = request;
    const forwarded = send({ host: HOST, port, method, path, headers, agent: false }, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
      pipeline(answer, response, () => undefined);
    });
    forwarded.on('error', () => {
      if (response.headersSent) response.destroy();
      else this.answerAlone(request, response).catch(() => response.destroy());
    });
    this.open.set(response, port);
    response.once('close', () => {
      this.open.delete(response);
      forwarded.destroy();
    });
    request.pipe(forwarded);
  }

  private async answerAlone(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const guard = new Guard(this.token, listLocalHosts(this.access.proxyPort));
    await answerWithoutApi(request, response, guard, NO_WORKER);
  }
}
