// Parses JavaScript, and tells which declaration a name belongs to.

import { type AnyNode, type Options, Parser, type Pattern, type Program } from 'acorn'
import { recursive } from 'acorn-walk'

type FunctionNode = Extract<AnyNode, { readonly params: unknown }>

const OPTIONS: Options = { ecmaVersion: 'latest', preserveParens: true }
/** TypeScript leaves `import.meta` in the CommonJS that it writes. */
const OF_SCRIPTS: Partial<Options> = { allowReturnOutsideFunction: true, allowImportExportEverywhere: true }

/** @throws SyntaxError with the line in `loc` */
export function parse(code: string, sourceType: 'module' | 'script'): Program {
  return Parser.parse(code, { ...OPTIONS, sourceType, ...(sourceType === 'script' && OF_SCRIPTS) })
}

export function isFunction(node: AnyNode): node is FunctionNode {
  return 'params' in node
}

/** True for a field of instances with a value. That is evaluated at each `new`, like the body of a function. */
export function isField(node: AnyNode): boolean {
  return node.type === 'PropertyDefinition' && !node.static && Boolean(node.value)
}

/**
 * Returns the node whose scope has the variable; undefined for imports and globals.
 * @param ancestors  from the program down to the use of the name
 */
export function scopeOf(name: string, ancestors: readonly AnyNode[]): AnyNode | undefined {
  return ancestors.findLast(node => declaredIn(node)?.has(name))
}

/** The variables that a declaration makes. */
export function namesOf(node: AnyNode | null | undefined): string[] {
  if (node?.type === 'VariableDeclaration') return node.declarations.flatMap(({ id }) => namesInPattern(id))
  if (node?.type === 'ExportNamedDeclaration' || node?.type === 'ExportDefaultDeclaration') return namesOf(node.declaration)
  return (node?.type === 'FunctionDeclaration' || node?.type === 'ClassDeclaration') && node.id ? [node.id.name] : []
}

/** True for a function that is called where it stands, for the factory of UMD, and for the wrapper of a test runner. */
export function runsOnce(ancestors: readonly AnyNode[], index: number): boolean {
  const node = ancestors[index]!
  if (!RUNS_ONCE.has(node)) RUNS_ONCE.set(node, isCalledInPlace(ancestors.slice(0, index)))
  return RUNS_ONCE.get(node)!
}

const RUNS_ONCE = new WeakMap<AnyNode, boolean>()

function isCalledInPlace(ancestors: readonly AnyNode[]): boolean {
  const above = ancestors.filter(({ type }) => type !== 'ParenthesizedExpression')
  const parent = above.at(-1)!
  if (parent.type === 'MemberExpression') return true
  if (parent.type === 'CallExpression') return isFunction(withoutBrackets(parent.callee))
  return above.length > 1 && above.every(({ type }) => ['Program', 'ExpressionStatement', 'ObjectExpression', 'Property'].includes(type))
}

function withoutBrackets(node: AnyNode): AnyNode {
  return node.type === 'ParenthesizedExpression' ? withoutBrackets(node.expression) : node
}

const DECLARED = new WeakMap<AnyNode, ReadonlySet<string>>()

function declaredIn(node: AnyNode): ReadonlySet<string> | undefined {
  let names = DECLARED.get(node)
  if (names !== undefined) return names
  const found = findDeclared(node)
  if (found !== undefined) DECLARED.set(node, (names = new Set(found)))
  return names
}

function findDeclared(node: AnyNode): string[] | undefined {
  const lexical = (statements: readonly (AnyNode | null | undefined)[]) =>
    statements.flatMap(each => (each?.type === 'VariableDeclaration' && each.kind === 'var' ? [] : namesOf(each)))
  switch (node.type) {
    case 'FunctionExpression':
    case 'FunctionDeclaration':
    case 'ArrowFunctionExpression': {
      const own = node.type === 'FunctionExpression' && node.id ? [node.id.name] : []
      return [...own, ...node.params.flatMap(namesInPattern), ...hoistedIn(node.body)]
    }
    case 'Program':
    case 'StaticBlock':
      return [...lexical(node.body), ...hoistedIn(node)]
    case 'BlockStatement':
      return lexical(node.body)
    case 'SwitchStatement':
      return lexical(node.cases.flatMap(({ consequent }) => consequent))
    case 'ForStatement':
      return lexical([node.init])
    case 'ForInStatement':
    case 'ForOfStatement':
      return lexical([node.left])
    case 'CatchClause':
      return namesInPattern(node.param)
    case 'ClassExpression':
      return node.id ? [node.id.name] : []
    default:
      return undefined
  }
}

/** The names of `var` in a body, without those of its functions. */
function hoistedIn(body: AnyNode): string[] {
  const names: string[] = []
  const skip = () => undefined
  if (body.type === 'Program' || body.type === 'BlockStatement' || body.type === 'StaticBlock')
    recursive(body, undefined, {
      Function: skip,
      Class: skip,
      Expression: skip,
      VariableDeclaration: node => void (node.kind === 'var' && names.push(...namesOf(node))),
    })
  return names
}

function namesInPattern(pattern: Pattern | null | undefined): string[] {
  switch (pattern?.type) {
    case 'Identifier':
      return [pattern.name]
    case 'ObjectPattern':
      return pattern.properties.flatMap(each => namesInPattern(each.type === 'RestElement' ? each : each.value))
    case 'ArrayPattern':
      return pattern.elements.flatMap(namesInPattern)
    case 'RestElement':
      return namesInPattern(pattern.argument)
    case 'AssignmentPattern':
      return namesInPattern(pattern.left)
    default:
      return []
  }
}
