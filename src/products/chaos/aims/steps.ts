// The steps of a program that can be seen from outside, whichever client it uses. Faults aim at them, on real and on virtual time.

export interface StepRow {
  /** The moment of the step, as the end of a sentence about a fault. */
  readonly moment: (sender: string, subject: string) => string
  /** The fault that happens if the connection breaks at this step. */
  readonly loss?: 'lostRequest' | 'lostAnswer'
}

const TABLE = {
  'before write': { moment: (sender, topic) => `as ${sender} writes to ${topic}`, loss: 'lostRequest' },
  'after write': { moment: (sender, topic) => `after ${sender} wrote to ${topic}, before the response`, loss: 'lostAnswer' },
  'after fetch': { moment: (sender, topic) => `just after ${sender} got records of ${topic}` },
  'before commit': { moment: (sender, what) => `just before ${sender} commits ${what}`, loss: 'lostRequest' },
  'after commit': { moment: (sender, what) => `just after ${sender} committed ${what}`, loss: 'lostAnswer' },
  join: { moment: (sender, group) => `while ${sender} joins group ${group}` },
  'after request': { moment: (sender, request) => `just after ${sender} got ${request}` },
  'after answer': { moment: (sender, request) => `just after ${sender} answered ${request}` },
  'before call': { moment: (sender, request) => `as ${sender} calls ${request}`, loss: 'lostRequest' },
  'after call': { moment: (sender, request) => `after ${sender} called ${request}, before the response`, loss: 'lostAnswer' },
  'before statement': { moment: (sender, sql) => `just before ${sender} runs ${sql}`, loss: 'lostRequest' },
  'after statement': { moment: (sender, sql) => `just after ${sender} ran ${sql}`, loss: 'lostAnswer' },
  'after database commit': { moment: (sender, sql) => `just after ${sender} committed ${sql} to the database`, loss: 'lostAnswer' },
} satisfies Record<string, StepRow>

/** Files of failed runs hold these names, so none may change. */
export type Step = keyof typeof TABLE
export const STEPS: Readonly<Record<Step, StepRow>> = TABLE
export const STEP_NAMES = Object.keys(STEPS) as readonly Step[]

/** A step of a program, as the other side has seen it. */
export interface SeenStep {
  readonly step: Step
  readonly sender: string
  readonly receiver: string
  /** The topic, the group, or the offsets that the request is about. */
  readonly subject: string
}
