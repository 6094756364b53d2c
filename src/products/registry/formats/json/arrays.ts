// The part of a comparison that is about the items of arrays.
import type { Comparison } from './comparison.ts'
import type { ValueConstraints } from './facts.ts'
import type { Inner, Schema } from './schema.ts'

export function arrayReasons(comparison: Comparison, facts: ValueConstraints, reader: Schema): string[] {
  const { place, minItems = 0, maxItems = Number.POSITIVE_INFINITY } = reader
  const reasons: string[] = []
  if (facts.minItems < minItems) reasons.push(`${place}/minItems: arrays could have ${facts.minItems} items, and now need ${minItems}.`)
  if (facts.maxItems > maxItems)
    reasons.push(`${place}/maxItems: arrays could have more than ${maxItems} items, which is no longer allowed.`)
  if (reader.uniqueItems && facts.maxItems > 1 && !facts.schemas.some(({ uniqueItems }) => uniqueItems))
    reasons.push(`${place}/uniqueItems: arrays could have an item twice, which is no longer allowed.`)
  reasons.push(...itemReasons(comparison, facts, reader), ...containsReasons(comparison, facts, reader))
  return reasons
}

function itemReasons(comparison: Comparison, facts: ValueConstraints, reader: Schema): string[] {
  const reasons: string[] = []
  if (reader.prefix.length === 0 && reader.rest === undefined) return reasons
  const named = facts.schemas.reduce((max, { prefix }) => Math.max(max, prefix.length), reader.prefix.length)
  // The item after those with a place of their own stands for all others.
  for (let index = 0; index <= named && index < facts.maxItems; index++) {
    comparison.spend(facts.schemas.length)
    const expected = itemOf(reader, index)?.()
    if (expected === undefined) continue
    if (expected.isNever) {
      const isLonger = comparison.reasons(itemsOf(facts, index), expected).length > 0
      if (isLonger) reasons.push(`${reader.place}: arrays could have more than ${index} items, which is no longer allowed.`)
      break
    }
    reasons.push(...comparison.reasons(itemsOf(facts, index), expected))
  }
  return reasons
}

function containsReasons(comparison: Comparison, facts: ValueConstraints, reader: Schema): string[] {
  const { contains } = reader
  if (contains === undefined) return []
  const item = contains.item()
  const fits = (writer: readonly Schema[], schema: Schema): boolean => comparison.reasons(writer, schema).length === 0
  const isEach =
    facts.minItems >= contains.min &&
    facts.schemas.some(({ prefix, rest }) => prefix.length === 0 && rest !== undefined && fits([rest()], item))
  const hasEnough =
    contains.min === 0 ||
    isEach ||
    facts.schemas.some(({ contains: before }) => before !== undefined && before.min >= contains.min && fits([before.item()], item))
  const hasFew =
    facts.maxItems <= contains.max ||
    facts.schemas.some(({ contains: before }) => before !== undefined && before.max <= contains.max && fits([item], before.item()))
  return hasEnough && hasFew ? [] : [`${reader.place}/contains: arrays could have too few or too many of these items.`]
}

/** Everything that is known of the item at an index. */
function itemsOf(facts: ValueConstraints, index: number): readonly Schema[] {
  return facts.schemas.flatMap(schema => itemOf(schema, index)?.() ?? [])
}

function itemOf({ prefix, rest }: Schema, index: number): Inner | undefined {
  return prefix[index] ?? rest
}
