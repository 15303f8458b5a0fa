const assert = require('node:assert');
const { test } = require('node:test');
const { shipping, subtotal } = require('./cart');

void test('the subtotal counts quantities', () => assert.equal(subtotal([{ price: 4, quantity: 3 }]), 12));
void test('shipping is free from 50', () => assert.equal(shipping(50), 0));
