// The writer's second connection, to a server's own address. The virtual IP does not follow a manual promotion.

import type { Channel } from "../../lab/client.ts";
import { Session } from "../../lab/session.ts";
import type { Host } from "./host.ts";
import type { Rig } from "./rig.ts";

export class DirectChannel implements Channel {
  acknowledged = 0;
  readonly #rig: Rig;
  readonly #timeoutMs: number;
  #session: Session | undefined;

  constructor(rig: Rig, timeoutMs: number) {
    this.#rig = rig;
    this.#timeoutMs = timeoutMs;
  }

  /** Writes go to this machine until `close`. */
  open(machine: Host): void {
    const { cluster, database } = this.#rig;
    this.close();
    const command = [...cluster.enter("client"), ...database.client(machine.address, "application")];
    this.#session = new Session(command, this.#timeoutMs);
  }

  async request(number: number): Promise<string | undefined> {
    const answer = this.#session && (await this.#rig.database.write(this.#session, number));
    if (answer !== undefined) this.acknowledged += 1;
    return answer;
  }

  close(): void {
    this.#session?.close();
    this.#session = undefined;
  }
}
