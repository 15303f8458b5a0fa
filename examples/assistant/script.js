// The scripted model. It knows only what its request contains.

/** @type {import('cadre/testing').Script} */
function answer({ system, messages }) {
  const { role, text } = messages.at(-1);
  if (role === 'tool') return text.includes('Deleted') ? 'I have forgotten it.' : 'I will remember that.';
  const [, id, city] = /^\[(\w+)\] "Lives in (.+)"$/m.exec(system) ?? [];
  const [, told] = /I live in (\p{L}+)/u.exec(text) ?? [];
  if (told !== undefined)
    return { kind: 'answer', toolCalls: [{ name: 'remember', input: { fact: `Lives in ${told}` } }] };
  if (city === undefined) return 'I do not know where you live.';
  if (text.includes('Forget')) return { kind: 'answer', toolCalls: [{ name: 'forget', input: { id } }] };
  return `You live in ${city}.`;
}

module.exports = { answer };
