// Checks the copies that the agents have kept, and deletes them as their user would.

import { eventually } from "../../eventually.ts";
import type { Host } from "./host.ts";
import type { Rig } from "./rig.ts";
import type { Tools } from "./tools.ts";

/** Three monitor intervals. */
const NAMED_WITHIN_MS = 30_000;

export class KeptCopies {
  /** How many a server was started on. */
  opened = 0;
  /** The numbers that they held. */
  readonly numbers = new Set<number>();
  readonly #rig: Rig;
  readonly #tools: Tools;

  constructor(rig: Rig, tools: Tools) {
    this.#rig = rig;
    this.#tools = tools;
  }

  /** Call it only while all servers replicate: until then, an agent may be writing a copy. */
  async collect(): Promise<void> {
    const { cluster, machines } = this.#rig;
    for (const machine of machines) {
      const { out } = await cluster.attempt(machine.node, `ls -d ${this.#tools.keptCopies}`);
      for (const path of out.split("\n").filter(Boolean)) {
        if (await this.#read(machine, path)) await this.#checkStatus(machine, path);
        await cluster.sh(machine.node, `rm -rf ${path}`);
      }
    }
  }

  /** Resolves with whether a server runs on it. What an interrupted rewind leaves is kept too, and need not start. */
  async #read({ node }: Host, path: string): Promise<boolean> {
    const { cluster, journal } = this.#rig;
    const { code, out, err } = await cluster.attempt(node, this.#tools.readKept(path));
    if (code !== 0) {
      journal.note(`no server starts on ${path} of ${node.name}: ${err}`);
      return false;
    }

    const numbers = out.match(/^\d+$/gm) ?? [];
    for (const number of numbers) this.numbers.add(Number(number));
    this.opened += 1;
    journal.note(`${node.name} has kept ${numbers.length} rows in ${path}`);
    return true;
  }

  async #checkStatus({ node }: Host, path: string): Promise<void> {
    // The status wraps long lines.
    const status = async () => (await this.#rig.operate("systole status")).out;
    const isNamed = async () => (await status()).replace(/\s/g, "").includes(path);

    await eventually(isNamed, path, { timeoutMs: NAMED_WITHIN_MS }).catch(async () => {
      this.#rig.journal.finding(`the status does not name ${path} of ${node.name}`);
      this.#rig.journal.note(await status());
    });
  }
}
