/**
 * Answers the requests of a mounted inbox. They all have the route's own path, so the handler need not know it.
 *
 * | request | answer |
 * |---|---|
 * | `GET` | the page |
 * | `GET ?file=NAME` | its script, its styles or its icon |
 * | `POST ?call=NAME` | a function of the page, as JSON |
 */
import { CadreClient } from '../../../assembly/cadre-client';
import { orLostServer } from '../../../client/connection/lost-server';
import { isCadreError } from '../../../core/errors/failures';
import { isResponse } from '../../thread/http/authorize';
import { Refusal } from '../../thread/http/refusal';
import { type InboxAccess, TeamInbox } from '../client/team-inbox';
import { type InboxAuthorize, authorizePerson, isFromOtherSite } from './inbox-access';
import { readInboxCall } from './inbox-call';
import { readInboxFile } from './inbox-files';
import { SECURITY_HEADERS } from './security-headers';

interface RouteOptions {
  readonly authorize: InboxAuthorize;
  readonly client?: () => CadreClient | Promise<CadreClient>;
  readonly onError?: (error: unknown) => void;
}

const HEADERS = { ...SECURITY_HEADERS, 'cache-control': 'no-store' };

/** The errors whose messages are meant for the person, with their status. */
const SHOWN_ERRORS: Readonly<Record<string, number>> = {
  TaskNotFound: 404,
  NotAsked: 409,
  NotParked: 409,
  InputInvalid: 400,
};

const UNAVAILABLE = 'The inbox is not available. Try again later.';
const UNCONFIRMED = 'Your answer was not confirmed. Try again in a moment. It will not count twice.';

export class InboxRoute {
  private connecting: Promise<CadreClient> | undefined;

  constructor(private readonly options: RouteOptions) {}

  async handle(request: Request): Promise<Response> {
    const query = new URL(request.url).searchParams;
    const isCall = request.method === 'POST';
    try {
      if (isCall && isFromOtherSite(request)) throw new Refusal(403, 'The request comes from another site.');
      const person = await authorizePerson(this.options.authorize, request);
      if (isResponse(person) && !isCall) return person;
      // The page cannot follow a redirect to a login.
      if (isResponse(person)) throw new Refusal(403, 'You have no access. Reload the page to sign in again.');
      if (isCall)
        return Response.json(await this.call(person, query.get('call'), request), { headers: HEADERS });
      if (request.method !== 'GET') throw new Refusal(405, 'Expected GET or POST.');
      const { type, text } = readInboxFile(query.get('file'));
      return new Response(text, { headers: { ...HEADERS, 'content-type': type } });
    } catch (error) {
      const { status, ...failure } = this.describe(error, query.get('call') === 'answer');
      if (!isCall) return new Response(failure.message, { status, headers: HEADERS });
      return Response.json({ error: failure }, { status, headers: HEADERS });
    }
  }

  private async call(person: InboxAccess, name: string | null, request: Request): Promise<unknown> {
    const call = await readInboxCall(name, request);
    if (call.name === 'person') return { name: person.name };
    const inbox = new TeamInbox(await this.connect(), person);
    if (call.name === 'inbox') return inbox.inbox(call.request);
    if (call.name === 'cards') return inbox.cards(call.request);
    await inbox.answer({ ...call.request, by: person.name });
    return null;
  }

  private connect(): Promise<CadreClient> {
    const { client = (): Promise<CadreClient> => CadreClient.connect() } = this.options;
    this.connecting ??= Promise.try(client).catch((error: unknown) => {
      this.connecting = undefined;
      throw error;
    });
    return this.connecting;
  }

  private describe(error: unknown, isAnswer: boolean): { status: number; type: string; message: string } {
    if (error instanceof Refusal) return { status: error.status, type: 'Refused', message: error.message };
    const status = isCadreError(error) ? SHOWN_ERRORS[error.type] : undefined;
    if (isCadreError(error) && status !== undefined)
      return { status, type: error.type, message: error.message };
    (this.options.onError ?? console.error)(orLostServer(error));
    return { status: 500, type: 'Unavailable', message: isAnswer ? UNCONFIRMED : UNAVAILABLE };
  }
}
