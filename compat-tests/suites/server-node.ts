// Before each file of tests with servers: what they start runs on the Node.js that `SERVER_NODE` names. The
// tests themselves stay on theirs.
process.execPath = process.env['SERVER_NODE'] ?? process.execPath;
