// The standard output of a spawned program on its way to the plugin. It is held back until the program exits, so that a
// scenario can rewrite it as a whole, except while an interactive program waits for input.

import type { Subprocess } from "../../streams.ts";
import { FakePipe } from "../fake-pipe.ts";

export class Transcript {
  readonly #pipe = new FakePipe();
  #shownBytes = 0;

  readonly read = this.#pipe.read;

  /** Resolves with all output of the program. `view`: what the plugin is to see of the output so far. */
  async follow(program: Subprocess, view: (bytes: Uint8Array) => Uint8Array): Promise<Uint8Array> {
    const exited = program.wait().then(
      () => true,
      () => true,
    );

    let all = new Uint8Array();
    for (let chunk = await program.stdout.read(); chunk !== undefined; chunk = await program.stdout.read()) {
      all = new Uint8Array(Buffer.concat([all, chunk]));
      const hasExited = await Promise.race([exited, new Promise((resolve) => void setImmediate(resolve, false))]);
      if (!hasExited) this.#show(view(all));
    }
    return all;
  }

  /** Passes on the rest of the whole output. */
  finish(all: Uint8Array): void {
    this.#show(all);
    void this.#pipe.end();
  }

  #show(all: Uint8Array): void {
    if (all.length <= this.#shownBytes) return;
    void this.#pipe.write(all.subarray(this.#shownBytes));
    this.#shownBytes = all.length;
  }
}
