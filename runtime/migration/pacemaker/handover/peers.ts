// Starts `systole migrate` on the other nodes, over ssh. Where that does not work, the operator types the command
// there.

import { type ChildProcess, spawn } from "node:child_process";
import { text } from "node:stream/consumers";
import { oneLine } from "../../../model/one-line.ts";
import { EXIT, refused, type SystoleError } from "../../../os/errors.ts";

/** The exit codes of ssh when it cannot log in, and of a shell that does not find the program. */
const UNREACHABLE: ReadonlySet<number | null> = new Set([255, 127]);
const MAX_REASON_CHARACTERS = 200;

export function shellText(words: readonly string[]): string {
  return words.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(" ");
}

export class Peers {
  /** The first failure of another node. */
  failure: SystoleError | undefined;
  readonly #children: ChildProcess[] = [];
  readonly #endings: Promise<void>[] = [];

  /** Starts the command on one node. `ssh` is shell text, which gets the node and the command as its arguments. */
  start(ssh: string, node: string, command: readonly string[], report: (text: string) => void): void {
    const remote = shellText([...command, "--yes", "--follow"]);
    // The other node's command ends when its input is closed, so it does not outlive this one.
    const child = spawn("/bin/sh", ["-c", `exec ${ssh} "$@"`, "ssh", node, remote], {
      stdio: ["pipe", "ignore", "pipe"],
    });
    const closed = new Promise<number | null>((resolve) =>
      child.once("close", resolve).once("error", () => resolve(127)),
    );
    this.#children.push(child);

    const ending = Promise.all([closed, text(child.stderr)]).then(([code, output]) => {
      // `EXIT.inUse` is no failure: the operator has typed the command there, too.
      if (code === EXIT.ok || code === EXIT.inUse || code === null) return;
      if (UNREACHABLE.has(code))
        report(`${node} cannot be reached (${oneLine(output.trim(), MAX_REASON_CHARACTERS)}).`);
      else
        this.failure ??= refused(
          "migration-blocked",
          `The command has failed on ${node}.`,
          output.trimEnd().split("\n"),
        );
    });
    this.#endings.push(ending);
  }

  /** Resolves when all have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#endings);
  }

  close(): void {
    for (const child of this.#children) {
      child.stdin?.destroy();
      child.stderr?.push(null);
      child.kill();
    }
  }
}
