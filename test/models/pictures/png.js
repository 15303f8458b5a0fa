/** Returns the base64 of a PNG's header, padded with `label` to `bytes`. */
exports.png = function png(label = 'pixels', bytes = 600, width = 1280, height = 720) {
  const content = Buffer.alloc(bytes, `${label}.`);
  content.write('89504e470d0a1a0a0000000d49484452', 'hex');
  content.writeUInt32BE(width, 16);
  content.writeUInt32BE(height, 20);
  return content.toString('base64');
};
