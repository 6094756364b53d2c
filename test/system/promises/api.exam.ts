// The first promise: programs and command lines written for a release work with every later release.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { program } from '../../../bin/commands/program.ts'
import { ROOT } from '../../../build/root.ts'
import * as config from '../../../src/config/config.ts'
import { commandFacts, settingFacts } from './commands.ts'
import { compareDeclarations, compile } from './comparison.ts'
import { collectDeclarations } from './declarations.ts'
import { ENTRIES, entriesOf, RELEASES, releasedText } from './releases.ts'

/** The program of a release uses all of these. `ottla/client` is a part of `ottla`; kafkajs and the runners have suites of their own. */
const USED_BY_PROGRAM = ['ottla', 'testing', 'simulation']
/** Finds the names of exports, of members, and of the rows in a table of options. */
const DECLARED = /(?<=[{;] readonly |^export (?:type )?\{ )\w+|\w+(?=: Option<)/gim
/** Out of a program's reach: a simulation of 0.3.0 lacks `schemaRegistry`, and the last three are the fields of a row in a table of options. */
const NOT_FOR_PROGRAMS = ['env', 'Env', 'prototype', 'schemaRegistry', 'presence', 'shape', 'byDefault']
/** Long, because the compiler and a program with three nodes run beside other tests. */
const TIMEOUT_MS = 120_000

describe.each(RELEASES)('release %s', release => {
  test(
    'today’s public types can replace the released ones',
    () => {
      const pairs = entriesOf(release).map(name => [
        name,
        { released: releasedText(release, `${name}.d.ts`), today: collectDeclarations(ENTRIES[name]!) },
      ])
      expect(entriesOf(release)).toEqual(expect.arrayContaining(['ottla', 'testing']))
      expect(Object.values(compareDeclarations(Object.fromEntries(pairs))).flat()).toEqual([])
    },
    TIMEOUT_MS,
  )

  test('commands, flags, their defaults and all settings are unchanged', () => {
    const today = new Set([...commandFacts(program()), ...settingFacts(config)])
    const released = releasedText(release, 'commands.txt').trimEnd().split('\n')
    expect(released.filter(fact => !today.has(fact))).toEqual([])
  })

  test(
    'a program that uses the whole API compiles and runs',
    () => {
      const folder = mkdtempSync(join(tmpdir(), 'ottla-program-'))
      try {
        expect(compile({ 'program.ts': releasedText(release, 'program.ts') }, { into: folder })).toEqual([])
        writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
        mkdirSync(join(folder, 'node_modules'))
        symlinkSync(ROOT, join(folder, 'node_modules/ottla'), 'junction')
        symlinkSync(join(ROOT, 'node_modules/@electric-sql'), join(folder, 'node_modules/@electric-sql'), 'junction')
        const { stdout, stderr } = spawnSync(process.execPath, ['program.js'], {
          cwd: folder,
          encoding: 'utf8',
          timeout: TIMEOUT_MS - 10_000,
        })
        // A simulation prints its summary when the process ends.
        expect((stdout + stderr).replace(/^each order is billed once.*\n/gm, '')).toBe('the program is done\n')
      } finally {
        rmSync(folder, { recursive: true, force: true })
      }
    },
    TIMEOUT_MS,
  )

  test('that program uses every export, method and option', () => {
    const text = releasedText(release, 'program.ts')
    const declared = entriesOf(release)
      .filter(name => USED_BY_PROGRAM.includes(name))
      .flatMap(name => [...releasedText(release, `${name}.d.ts`).matchAll(DECLARED)])
    // Names in capitals are values of an option, such as the operations of ACLs.
    const names = declared.map(([name]) => name).filter(name => name !== name.toUpperCase() && !NOT_FOR_PROGRAMS.includes(name))
    const missing = new Set(names.filter(name => !new RegExp(`\\b${name}\\b`).test(text)))
    expect([...missing]).toEqual([])
  })
})

describe('the comparison of types', () => {
  const RELEASED = `
    export interface Options { readonly size?: number; readonly name: string; readonly nested?: { readonly deep?: boolean } }
    export interface Result { readonly count: number; readonly mode: 'a' | 'b' }
    export declare class Client { #private; constructor(options: Options); send(options: Options, codec?: 'gzip' | 'none'): Promise<Result>; close(): void }
    export declare class Session { #private; private constructor(); end(): void; renew(): void }
    export declare function check(session: Session): void;
    export declare function start(port: number, options?: Options): Client;\n`

  const compatible: Record<string, [string, string]> = {
    'a new option': ['readonly size?: number;', 'readonly size?: number; readonly colour?: string;'],
    'a new export': ['export interface Options', 'export interface More { readonly a: 1 }\nexport interface Options'],
    'a new method': ['close(): void', 'close(): void; abort(): void'],
    'a new method of an object that programs only pass back': ['end(): void;', 'end(): void; pause(): void;'],
    'a wider parameter': ["'gzip' | 'none'", "'gzip' | 'none' | 'zstd'"],
    'a field more in a result': ['count: number;', 'count: number; readonly total: number;'],
    'a narrower result': ["mode: 'a' | 'b'", "mode: 'a'"],
    'an option that may be left out now': ['readonly name: string', 'readonly name?: string'],
  }
  const breaking: Record<string, [string, string]> = {
    'an option that is gone': ['readonly size?: number;', ''],
    'an option that has another name': ['size?', 'sizeBytes?'],
    'an option inside of another that is gone': ['readonly deep?: boolean', ''],
    'a required option': ['size?: number', 'size: number'],
    'a new required option': ['readonly size?: number;', 'readonly size?: number; readonly colour: string;'],
    'a narrower parameter': ["'gzip' | 'none'", "'none'"],
    'a new required parameter': ["codec?: 'gzip' | 'none'", "codec: 'gzip' | 'none'"],
    'a method that is gone': ['; close(): void', ''],
    'a method that is gone from an object that programs pass back': ['; renew(): void', ''],
    'a field that a result lacks': ['readonly count: number;', ''],
    'a wider result': ["mode: 'a' | 'b'", "mode: 'a' | 'b' | 'c'"],
    'an export that is gone': ['export interface Result', 'interface Result'],
    'a function that is gone': ['export declare function start', 'declare function start'],
  }

  test(
    'accepts compatible changes and refuses incompatible ones',
    () => {
      const folder = mkdtempSync(join(tmpdir(), 'ottla-types-'))
      const textOf = (source: string): string => {
        writeFileSync(join(folder, 'index.d.ts'), `${source}export {};\n`)
        return collectDeclarations(join(folder, 'index.d.ts'))
      }
      try {
        const released = textOf(RELEASED)
        const changes = Object.entries({ ...compatible, ...breaking })
        const pairs = changes.map(([, [text, replacement]], index) => {
          expect(RELEASED).toContain(text)
          return [`case${index}`, { released, today: textOf(RELEASED.replace(text, replacement)) }]
        })
        const found = Object.values(compareDeclarations(Object.fromEntries(pairs)))
        const refused = changes.map(([name]) => name).filter((_, index) => found[index]!.length > 0)
        expect(refused).toEqual(Object.keys(breaking))
      } finally {
        rmSync(folder, { recursive: true, force: true })
      }
    },
    TIMEOUT_MS,
  )
})
