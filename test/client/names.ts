// A ticket that knows the names of the records of one call, so that a test can tell which records a batch has.
import { ownersOf, type Share, type Ticket } from '../../src/client/engine/sender/accumulator.ts'

export class Names<T> implements Ticket {
  readonly #names: readonly T[]

  constructor(names: readonly T[]) {
    this.#names = names
  }

  static of<T>({ shares }: { readonly shares: readonly Share[] }): T[] {
    return ownersOf(shares).map(({ ticket, index }) => (ticket as Names<T>).#names[index]!)
  }

  delivered(): void {}
  failed(): void {}
  settled(): void {}
}
