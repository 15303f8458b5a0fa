/** Returns a message of the server with the given type and content. */
export function encode(type: string, ...parts: Buffer[]): Buffer {
  const message = Buffer.concat([Buffer.from(`${type}    `), ...parts]);
  message.writeInt32BE(message.length - 1, 1);
  return message;
}

export function encodeLogin(code: number, text = ''): Buffer {
  return encode('R', Buffer.from([0, 0, 0, code]), Buffer.from(text));
}
