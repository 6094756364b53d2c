// For the command line: plans and starts moves of replicas.
export * from '../../console/moves/moves.ts'
export * from '../../console/moves/relocation.ts'
