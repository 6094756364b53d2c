// For the commands that a chaos run starts.
export { guard } from '../../env/real/processes/guard.ts'
export { Launcher, type Program } from '../../env/real/processes/launcher.ts'
