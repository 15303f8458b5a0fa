// Preloaded into a worker of examples/chat. The worker cancels a booking, but never reports that it has.
const fs = require('node:fs/promises');
const { syncBuiltinESMExports } = require('node:module');

const { appendFile } = fs;
fs.appendFile = async (path, text, ...rest) => {
  await appendFile(path, text, ...rest);
  if (path === process.env.BOOKINGS_FILE && text.startsWith('cancelled')) await new Promise(() => {});
};
syncBuiltinESMExports();
