// Replies of the scripted model, which replaces a real one if CADRE_MODEL is not set.

const OPENINGS = ['I am sorry for the wait.', 'Thank you for your patience.'];
const DAYS = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday'];

function replyToBooking(day, last, undone, remaining) {
  if (remaining.includes(`"booked":"${day}"`)) return { text: `${day} is already booked.` };
  if (last.role === 'user') return { toolCalls: [{ name: 'bookDelivery', input: { day } }] };
  const cancelled = DAYS.find((one) => one !== day && undone.includes(`"booked":"${one}"`));
  const opening = cancelled === undefined ? '' : `I have cancelled ${cancelled}. `;
  return { text: `${opening}Your delivery is booked for ${day}. The driver will call you an hour before.` };
}

/** Returns undefined unless the request is about reviews: a row of the job, its notice, or its start. */
function replyAboutReviews(asked, last) {
  if (/Review \d+:/.test(asked))
    return { text: JSON.stringify({ isPositive: !asked.includes('broke') }), latency: 500 };
  if (asked.startsWith('[Notice')) {
    const [positive, read] = [/"positive":(\d+)/, /"read":(\d+)/].map((field) => field.exec(asked)?.[1]);
    return {
      text: read
        ? `I have read ${read} reviews, and ${positive} are positive.`
        : 'I could not read the reviews.',
    };
  }
  if (!/reviews/i.test(asked)) return undefined;
  if (last.role === 'user') return { toolCalls: [{ name: 'read-reviews', input: { item: 'desk lamp' } }] };
  return { text: 'I am reading them, and will tell you when I am done.' };
}

/** Returns a script. Like a real model, it words an answer differently when it is asked again. */
function supportScript() {
  let answers = 0;
  /** @type {import('cadre/testing').Script} */
  const script = ({ messages }) => {
    const answer = (fields) => ({ kind: 'answer', pace: 40, ...fields });
    const last = messages.at(-1);
    const index = messages.findLastIndex(({ role }) => role === 'user');
    const asked = messages[index].text;
    const aboutReviews = replyAboutReviews(asked, last);
    if (aboutReviews !== undefined) return answer(aboutReviews);
    // After an edit or a retry, a note of Cadre lists the calls that were undone, then those whose effects remain.
    const [undone, remaining = ''] = (messages[index - 1]?.text ?? '').split('effects remain');
    const day = DAYS.find((one) => asked.toLowerCase().includes(one.toLowerCase()));
    if (day !== undefined) return answer(replyToBooking(day, last, undone, remaining));
    const [order] = messages.flatMap(({ text }) => text.match(/\b[AB]-\d+\b/) ?? []);
    const wantsRefund = /refund/i.test(asked);
    if (wantsRefund && remaining.includes('"refunded"'))
      return answer({ text: 'I have already refunded it.' });
    if (last.role === 'user' && order === undefined) {
      return answer({
        reasoning: 'I need the orders first.',
        toolCalls: [{ name: 'listOrders', input: {} }],
      });
    }
    if (last.text.includes('"refunded"'))
      return answer({ text: 'Done. The money is on its way back to you.' });
    if (last.text.includes('A person refused')) return answer({ text: 'All right, I have not refunded it.' });
    if (wantsRefund) {
      return answer({ text: 'I can refund it now.', toolCalls: [{ name: 'refund', input: { order } }] });
    }
    return answer({
      text:
        `${OPENINGS[answers++ % OPENINGS.length]} Your order ${order} left our warehouse on Monday and reached ` +
        'the sorting center that evening. The carrier has not scanned it since, and now reports it as lost. ' +
        'You can wait a few more days in case it turns up, or ask me for a refund.',
    });
  };
  return script;
}

module.exports = { supportScript };
