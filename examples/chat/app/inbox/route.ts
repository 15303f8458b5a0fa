// The page on which staff answer everything that waits for a person.
import { inboxHandler } from 'cadre/http';
import { connect } from '../../lib/chat';
import { signedInStaff } from '../../lib/session';

const inbox = inboxHandler({
  client: connect,
  async authorize(request) {
    const name = await signedInStaff();
    // This shop has no tenants.
    if (name !== undefined) return { name, tenants: [], withoutTenant: true };
    // The query may name a card, which opens after the sign-in.
    return new Response(null, { status: 303, headers: { location: `/staff${new URL(request.url).search}` } });
  },
});

export { inbox as GET, inbox as POST };
