// Replies of the scripted model, which replaces a real one if CADRE_MODEL is not set.

const OPENINGS = ['I am sorry for the wait.', 'Thank you for your patience.'];

/** Returns a script. Like a real model, it words an answer differently when it is asked again. */
function supportScript() {
  let answers = 0;
  /** @type {import('cadre/testing').Script} */
  const script = ({ messages }) => {
    const answer = (fields) => ({ kind: 'answer', pace: 40, ...fields });
    const last = messages.at(-1);
    const asked = messages.findLast(({ role }) => role === 'user')?.text ?? '';
    const [order] = messages.flatMap(({ text }) => text.match(/\b[AB]-\d+\b/) ?? []);
    const wantsRefund = /refund/i.test(asked);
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
