import { once } from 'node:events';
import { type IncomingMessage, type ServerResponse, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

/** A paused answer. */
export interface Pause {
  /** Sends the rest of the answer. */
  readonly release: () => void;
  /** Closes the connection instead. */
  readonly cut: () => void;
}

/** A proxy for a scripted model that pauses answers of OpenAI's Responses API in the middle of their text. */
export class ModelGate {
  private readonly server = createServer((request, response) => {
    this.forward(request, response).catch(() => response.destroy());
  });
  private next: { readonly after: string; readonly paused: (pause: Pause) => void } | undefined;

  private constructor(private readonly target: string) {}

  /** `target` is the base URL of the model. */
  static async start(target: string): Promise<ModelGate> {
    const gate = new ModelGate(target);
    await once(gate.server.listen(0, '127.0.0.1'), 'listening');
    return gate;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}/v1`;
  }

  /** Pauses the next answer that contains `after`, as soon as it has sent that text. */
  pauseAfter(after: string): Promise<Pause> {
    return new Promise((paused) => (this.next = { after, paused }));
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  private async forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const answer = await fetch(new URL(request.url ?? '', this.target), {
      method: 'POST',
      headers: { authorization: request.headers.authorization ?? '' },
      body: await text(request),
    });
    response.writeHead(answer.status, { 'content-type': answer.headers.get('content-type') ?? '' });
    let sent = '';
    for (const event of (await answer.text()).split(/(?<=\n\n)/)) {
      response.write(event);
      if (!event.includes('response.output_text.delta')) continue;
      sent += (JSON.parse(event.slice(event.indexOf('{'))) as { delta: string }).delta;
      const { next } = this;
      if (next === undefined || !sent.includes(next.after)) continue;
      this.next = undefined;
      await new Promise<void>((release, cut) => next.paused({ release, cut }));
    }
    response.end();
  }
}
