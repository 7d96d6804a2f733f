// The port of a remote node's daemon, which the replicas of bundles also use, each at its own address.
//
// Podman binds a port that it publishes, and Linux refuses that beside a listener on all addresses. So once a replica
// needs the port, the daemon listens on each of the other addresses. Open links are not affected.

import { networkInterfaces } from "node:os";
import { systemCode } from "../../os/errors.ts";

/** How soon a new address of the machine is served. It is well below any detection time. */
const REFRESH_MS = 1_000;
const LOOPBACK = "127.0.0.1";

/** Listens on an address, or on all addresses if it is undefined. Resolves with a function that stops listening. */
type Listen = (address: string | undefined) => Promise<() => void>;

export class SharedPort {
  readonly #port: number;
  readonly #listen: Listen;
  readonly #addresses: () => readonly string[];
  readonly #closers = new Map<string | undefined, () => void>();
  readonly #vacated = new Set<string>();
  #timer: NodeJS.Timeout | undefined;
  #refreshed: Promise<void> = Promise.resolve();

  constructor(port: number, listen: Listen, addresses: () => readonly string[] = localAddresses) {
    this.#port = port;
    this.#listen = listen;
    this.#addresses = addresses;
  }

  /** Rejects with the error of `listen`. */
  async open(address: string | undefined): Promise<void> {
    try {
      await this.#add(address);
    } catch (error) {
      if (address !== undefined || systemCode(error) !== "EADDRINUSE") throw error;

      // A replica that has outlasted the previous daemon may hold the port. If a second daemon holds it instead, the
      // loopback address is taken too, and this fails.
      await this.#add(LOOPBACK);
      await this.#listenOnEach();
    }
  }

  /** Leaves this address and port to a replica. */
  async vacate(address: string, port: number): Promise<void> {
    const hasFixedAddress = this.#timer === undefined && !this.#closers.has(undefined);
    if (port !== this.#port || hasFixedAddress) return;

    this.#vacated.add(address);
    await this.#listenOnEach();
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#timer = undefined;
    await this.#refreshed;
    this.#remove([...this.#closers.keys()]);
  }

  #listenOnEach(): Promise<void> {
    this.#timer ??= setInterval(() => void this.#listenOnEach(), REFRESH_MS).unref();
    // The addresses cannot be listed while no file descriptor is left.
    this.#refreshed = this.#refreshed.then(() => this.#refresh()).catch(() => undefined);
    return this.#refreshed;
  }

  async #refresh(): Promise<void> {
    const wanted = this.#addresses().filter((address) => !this.#vacated.has(address));
    // Close only the listener on all addresses, and the vacated addresses. An interface without a carrier is missing
    // from `wanted`, but must answer as soon as it is back.
    this.#remove([undefined, ...this.#vacated]);

    // Ignore a failure: the address may belong to a replica, or still be tentative.
    for (const address of wanted) if (!this.#closers.has(address)) await this.#add(address).catch(() => undefined);
  }

  async #add(address: string | undefined): Promise<void> {
    this.#closers.set(address, await this.#listen(address));
  }

  #remove(addresses: readonly (string | undefined)[]): void {
    for (const address of addresses) {
      this.#closers.get(address)?.();
      this.#closers.delete(address);
    }
  }
}

/** The machine's addresses, except link-local addresses: each start of a container adds another of those. */
function localAddresses(): string[] {
  const entries = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  return entries.filter(({ scopeid }) => !scopeid).map(({ address }) => address);
}
