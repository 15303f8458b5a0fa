import { chat } from '../../../../lib/chat';

export { chat as DELETE, chat as GET, chat as POST };
