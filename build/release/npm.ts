// Runs npm, and packs the two npm packages.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { ROOT } from '../root.ts'
import type { Job } from './job.ts'

/** Returns npm's output. */
export function npm(args: readonly string[], cwd: string): string {
  return execFileSync('npm', args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })
}

export function writeNpmPackages({ release }: Job): void {
  // The build is there, so `prepack` need not run.
  for (const folder of [ROOT, join(ROOT, 'packages/kafkajs')])
    npm(['pack', '--silent', '--ignore-scripts', '--pack-destination', release], folder)
}
