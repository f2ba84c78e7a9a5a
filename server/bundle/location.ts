/** The module that has `runServer`. Tests that patch single modules name the unbundled one here. */
export const serverModule = { url: new URL('../../bundle/run-server.js', import.meta.url).href };
