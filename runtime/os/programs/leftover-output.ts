// Drains the output of processes that a program leaves running. They inherit its pipes, and would die of SIGPIPE if
// these were closed.

import { Socket } from "node:net";
import type { Readable } from "node:stream";

/** The most pipes that are drained, because each takes a file descriptor of the node. Further pipes are closed. */
const MAXIMUM_PIPES = 256;
/** The pause after each chunk, so that a process that prints without end does not keep the node busy. */
const PAUSE_MS = 10;

let openPipes = 0;

/** Takes a pipe from its readers and discards the rest of it. It does not keep this process alive. */
export function discardOutput(pipe: Readable | null): void {
  if (pipe === null || pipe.destroyed) return;
  if (!(pipe instanceof Socket) || openPipes >= MAXIMUM_PIPES) return void pipe.destroy();
  openPipes += 1;
  pipe.removeAllListeners("data");
  pipe.on("data", () => {
    pipe.pause();
    setTimeout(() => pipe.resume(), PAUSE_MS).unref();
  });
  pipe.on("error", () => undefined);
  pipe.once("close", () => {
    openPipes -= 1;
  });
  pipe.unref().resume();
}
