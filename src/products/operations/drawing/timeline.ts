// The value that the drawing of a program's processes shows (src/products/console/browser/player). This file has only types.
import type { Severity } from '../state/cluster-state.ts'

export interface Timeline {
  /** Milliseconds since the start of the run, as all times here. */
  readonly endMs: number
  readonly lanes: readonly Lane[]
  /** Sorted by time. */
  readonly marks: readonly Mark[]
  /** The number of marks that are left out, far from the story. */
  readonly omittedMarks: number
}

/** One copy of a program. Between its spans it has no process. */
export interface Lane {
  readonly name: string
  readonly spans: readonly { readonly state: 'running' | 'paused'; readonly fromMs: number; readonly untilMs: number }[]
}

export interface Mark {
  readonly atMs: number
  /** Undefined for a fault of the cluster. */
  readonly lane?: string
  /** `work`: an HTTP call or a statement. */
  readonly kind: 'delivery' | 'write' | 'commit' | 'work' | 'group' | 'output' | 'process' | 'fault'
  readonly text: string
  readonly isTrouble?: boolean
}

/** The story of a record, in the words that a page or a list shows. */
export interface DrawnStory {
  /** Such as "Order 7 is lost". */
  readonly title: string
  /** Sorted by time. */
  readonly clauses: readonly { readonly atMs: number; readonly process?: string; readonly text: string }[]
  /** Sentences: the cause, and the advice. */
  readonly conclusions: readonly string[]
  readonly output: readonly { readonly atMs: number; readonly process: string; readonly text: string }[]
  readonly rows?: ComparedRows
}

/** Rows of a final state, each after the fault and without faults. */
export type ComparedRows = readonly { readonly row: string; readonly actual: string; readonly expected: string }[]

/** A chaos run of a program, as its page shows it. */
export interface ProgramReport {
  /** The verdict. */
  readonly title: string
  readonly command: string
  readonly experiments: readonly ReportedExperiment[]
  readonly hints: readonly string[]
  /** Lines on the roles of the places, and on the noise. */
  readonly places?: readonly string[]
}

export interface ReportedExperiment {
  readonly title: string
  /** The result in a word, and in a clause. */
  readonly label: string
  readonly finding: string
  readonly severity: Severity
  readonly story?: DrawnStory | undefined
  readonly timeline?: Timeline | undefined
  readonly brokersSaw: readonly string[]
  /** The last lines of the program. */
  readonly output: readonly string[]
  /** The command that repeats it. */
  readonly again: string
}
