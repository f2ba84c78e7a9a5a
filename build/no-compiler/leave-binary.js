#!/usr/bin/env node
// Stands in for node-gyp-build, the install script of the package rocksdb, and does nothing.
//
// The real script takes the prebuilt binary for broken, although it works when loaded as in
// storage/engine/rocksdb-binding.ts. The script then compiles for ten minutes, or fails without a compiler.
// An older npm cannot turn off the script of one package: it ignores `allowScripts`, and `ignore-scripts` also turns off
// this project's `prepare`, which builds the package.
//
// On a system without a prebuilt binary, this project's `prepare` compiles one: see build/rocksdb.js.
