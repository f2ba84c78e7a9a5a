// Client connections: reading commands, writing replies in order, back pressure, and sending clients to other
// nodes.

export { BackPressure } from './back-pressure.js';
export { isKeptOut, logOut, PROTECTED } from './changed-users.js';
export {
  backlogOf,
  ClientPorts,
  clientsThatFit,
  LOADING,
  openLoadingPort,
  tlsOfExtraPort,
} from './client-ports.js';
export { isWebBrowser } from './command-checks.js';
export { endSoon } from './connection.js';
export { otherNode } from './draining.js';
export { innerSockets } from './inner-socket.js';
export { firstClientId, Listener, type ListenerHost } from './listener.js';
export { Pause } from './pause.js';
