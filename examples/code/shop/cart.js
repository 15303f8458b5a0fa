exports.subtotal = (items) => {
  return items.reduce((sum, { price }) => sum + price, 0);
};

exports.shipping = (subtotal) => {
  return subtotal > 50 ? 0 : 5;
};
