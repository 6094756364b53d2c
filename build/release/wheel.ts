// The wheel of packages/python with the program inside. pip builds it, with the backend that pyproject.toml pins.
import { execFileSync } from 'node:child_process'
import { cpSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'
import type { Job } from './job.ts'
import { stageProgram } from './portable-program.ts'

export function writeWheel({ release, work }: Job): void {
  for (const path of ['pyproject.toml', 'README.md', 'src'])
    cpSync(join(ROOT, 'packages/python', path), join(work, path), { recursive: true, filter: file => !file.endsWith('__pycache__') })
  const program = join(work, 'src/ottla/program')
  stageProgram(program)
  for (const name of ['LICENSE', 'LICENSES.txt']) renameSync(join(program, name), join(work, name))
  execFileSync('python3', ['-m', 'pip', 'wheel', '--quiet', '--no-deps', '--wheel-dir', release, work], { stdio: 'inherit' })
}
