import { expect, test } from 'vitest'
import { emptyPlacesOf } from '../../../../src/products/chaos/program-run/main-place.ts'

/** `check` stands for the output of --check. */
test.each([
  ['invoices', '', 'invoices'],
  ['invoices', 'invoices', ''],
  ['invoices trash', 'invoices', ''],
  ['invoices trash', 'invoices trash', ''],
  ['invoices trash', 'trash', 'invoices'],
  ['orders.DLT invoices', 'invoices', ''],
  ['orders-dead-letters invoices', 'orders-dead-letters', 'invoices'],
  ['errors invoices', 'errors', 'invoices'],
  ['errors invoices', 'invoices', 'errors'],
  ['errors invoices', '', 'errors invoices'],
  ['invalidOrders orders-retry-1 invoices', 'invalidOrders orders-retry-1', 'invoices'],
  ['errors invoices check', 'errors check', ''],
  ['badges audit', 'badges', ''],
  ['failed-payments audit', 'failed-payments audit', ''],
  ['payment.failed quarantine', 'payment.failed', ''],
  ['payment.failed quarantine', 'quarantine', 'payment.failed'],
  ['dead-links quarantine', 'dead-links', ''],
  ['dlq.orders invoices', 'invoices', ''],
  ['shop.dead-letter.v1 invoices', 'shop.dead-letter.v1', 'invoices'],
  ['errors', 'errors', ''],
  ['check', '', 'check'],
  ['trash check', 'check', ''],
  ['trash check', 'trash', 'check'],
  ['orders-dlq check', 'orders-dlq check', ''],
  ['orders-dlq check', 'orders-dlq', 'check'],
  ['invoices orders-dlq check', 'orders-dlq check', 'invoices'],
])('of the places "%s", with outputs in "%s", a result is lacking in "%s"', (given, filled, lacking) => {
  const placesOf = (text: string) => (text.match(/\S+/g) ?? []).map(word => (word === 'check' ? '' : word))
  const places = { out: placesOf(given).filter(Boolean), hasCheck: placesOf(given).includes('') }
  expect(emptyPlacesOf(places, new Map(placesOf(filled).map(place => [place, 1])))).toEqual(placesOf(lacking))
})
