// Both sides of a question to the writer of an archive (../format/questions.ts). The writer looks for a question in each interval.
// So a writer that has not answered after two intervals is dead, or cannot reach the store.
import { type Env, EnvError, sleep } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import type { PartitionExtent } from '../format/catalogue.ts'
import { ANSWER, QUESTION, randomId } from '../format/names.ts'
import { putWriterRequest, putWriterResponse, readWriterRequest, readWriterResponse, type WriterRequest } from '../format/questions.ts'

/** A busy machine may hold up a writer with a very short interval for this long. */
const LEAST_WAIT_MS = 2000
const POLL_MS = 500

type Asker = Pick<Env, 'clock' | 'random'>

function waitMsFor(intervalMs: number): number {
  return Math.max(LEAST_WAIT_MS, 2 * intervalMs)
}

/**
 * Returns whether a writer answers.
 * @throws EnvError if the store fails meanwhile, or the question is lost: silence then says nothing of the writer
 */
export async function isWriterAlive({ clock, random }: Asker, store: ObjectStore, intervalMs: number): Promise<boolean> {
  const nonces = [randomId(random)]
  await putWriterRequest(store, { nonce: nonces[0]!, about: 'alive', damaged: [] })
  for (let halves = 2; halves > 0; halves--) {
    await sleep(clock, waitMsFor(intervalMs) / 2)
    const [answer, question] = await Promise.all([readWriterResponse(store), readWriterRequest(store)])
    // Another question may have replaced this one. An answer to that one is as good.
    if (question !== undefined) nonces.push(question.nonce)
    if (answer !== undefined && nonces.includes(answer.nonce)) return removeBoth(store).then(() => true)
    if (question === undefined)
      throw new EnvError(
        'EBUSY',
        `the check whether the last writer of ${store.address} is still running was interrupted, and will be retried`,
      )
  }
  await removeBoth(store)
  return false
}

/**
 * Asks the writer to store damaged records again, and waits until it is done.
 * @returns false if no writer answers
 * @throws EnvError of the store
 */
export async function askForRepair(
  { clock, random }: Asker,
  store: ObjectStore,
  o: { readonly intervalMs: number; readonly damaged: readonly PartitionExtent[] },
): Promise<boolean> {
  const nonce = randomId(random)
  await putWriterRequest(store, { nonce, about: 'repair', damaged: o.damaged })
  let [hasAnswered, untilMs] = [false, clock.now() + waitMsFor(o.intervalMs)]
  while (clock.now() < untilMs) {
    await sleep(clock, POLL_MS)
    const answer = await readWriterResponse(store)
    if (answer?.nonce !== nonce) continue
    hasAnswered = true
    if (answer.isDone) break
    // A writer that is at work answers again in each interval.
    await store.delete(ANSWER)
    untilMs = clock.now() + waitMsFor(o.intervalMs)
  }
  await removeBoth(store)
  return hasAnswered
}

/** Tells the writer to look at the archive again. @throws EnvError of the store */
export function tellOfChange({ random }: Pick<Env, 'random'>, store: ObjectStore): Promise<void> {
  return putWriterRequest(store, { nonce: randomId(random), about: 'changed', damaged: [] })
}

/** A question that stays costs the next writer one answer. */
async function removeBoth(store: ObjectStore): Promise<void> {
  await Promise.allSettled([store.delete(QUESTION), store.delete(ANSWER)])
}

/** The writer's side. */
export class RollCallResponder {
  readonly #store: ObjectStore
  readonly #act: (question: WriterRequest) => Promise<void>
  #last: { readonly nonce: string; state: 'at work' | 'done' | 'answered' } | undefined

  /** @param act  does what a new question asks for. Never rejects */
  constructor(store: ObjectStore, act: (question: WriterRequest) => Promise<void>) {
    this.#store = store
    this.#act = act
  }

  /** Looks for a question, and answers it. @throws EnvError of the store */
  async poll(): Promise<void> {
    const question = await readWriterRequest(this.#store)
    if (question === undefined) return
    const { nonce, about } = question
    if (nonce !== this.#last?.nonce) this.#begin(question)
    if (about === 'changed') return this.#store.delete(QUESTION)
    const last = this.#last!
    if (last.state === 'answered') return
    const isDone = last.state === 'done'
    await putWriterResponse(this.#store, { nonce, isDone })
    if (isDone) last.state = 'answered'
  }

  #begin(question: WriterRequest): void {
    const last = { nonce: question.nonce, state: question.about === 'alive' ? ('done' as const) : ('at work' as const) }
    this.#last = last
    if (question.about !== 'alive') void this.#act(question).then(() => (last.state = 'done'))
  }
}
