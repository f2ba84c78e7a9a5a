// Takes a command to where it runs: here, on its coordinator, or in parts on several nodes. Carries out
// transactions, scripts and commands that wait.

export { BlockingCommands } from './blocking/blocking-commands.js';
export type { CallOwner, CommandCall } from './command-call.js';
export { Executor } from './executor.js';
export { runsAlone } from './pieces/long-command.js';
export { RemoteCommands } from './remote-commands.js';
export { RequestMemory, takesAnySize } from './request-memory.js';
export { mayTouchAnything, slotForSteps } from './scripts/script-request.js';
export { Transaction } from './transactions/transaction.js';
