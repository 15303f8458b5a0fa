// The scripted model. It knows only what its request contains.

/** @type {import('cadre/testing').Script} */
function answer({ system, messages }) {
  const { role, text } = messages.at(-1);
  if (role === 'tool') return text.includes('Deleted') ? 'I have forgotten it.' : 'I will remember that.';
  const facts = [system, ...listOwnFacts(system, messages)].join('\n');
  const [, id, city] = /^\[(\w+)\] "Lives in (.+)"$/m.exec(facts) ?? [];
  const [, told] = /I live in (\p{L}+)/u.exec(text) ?? [];
  if (told !== undefined)
    return { kind: 'answer', toolCalls: [{ name: 'remember', input: { fact: `Lives in ${told}` } }] };
  if (city === undefined) return 'I do not know where you live.';
  if (text.includes('Forget')) return { kind: 'answer', toolCalls: [{ name: 'forget', input: { id } }] };
  return `You live in ${city}.`;
}

/**
 * Returns the facts that this chat has saved. The instructions name one of those only if it was deleted.
 * @param {string} system
 * @param {import('cadre/testing').ScriptedRequest['messages']} messages
 */
function listOwnFacts(system, messages) {
  return messages.flatMap(({ text }, index) => {
    const [, id] = /^Saved as (\w+)\. Your/.exec(text) ?? [];
    if (id === undefined || system.includes(id)) return [];
    return `[${id}] ${JSON.stringify(messages[index - 1].toolCalls[0].input.fact)}`;
  });
}

module.exports = { answer };
