// Clients' connections: bytes in, replies out in order, and what holds clients back or sends them elsewhere.

export { BackPressure } from './back-pressure.js';
export { isKeptOut, logOut, PROTECTED } from './changed-users.js';
export { otherNode } from './client-migration.js';
export { ClientPorts } from './client-ports.js';
export { isWebBrowser } from './command-checks.js';
export { endSoon } from './connection.js';
export { clientsThatFit } from './file-limit.js';
export { innerSockets } from './inner-socket.js';
export { firstClientId, Listener, type ListenerHost } from './listener.js';
export { LOADING, openLoadingPort } from './loading-port.js';
export { Pause } from './pause.js';
