// A tiny server for the planted agents: `daemon.mjs CONFIGURATION` serves HTTP on the configured port, and has one
// worker.

import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";

const { port } = JSON.parse(readFileSync(process.argv[2], "utf8"));
spawn("sleep", ["infinity"], { stdio: "ignore" });
createServer((_, response) => response.end("healthy\n")).listen(port, "127.0.0.1");
