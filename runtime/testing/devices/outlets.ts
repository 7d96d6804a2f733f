// Outlets of a fake device: their actual power, the power that the device reports, and faults that make the two differ.

/** Injected faults of a device. They may be changed at any time. */
export interface DeviceFaults {
  /** Refuses to switch. */
  readonly refuses?: boolean;
  /** Reports "off" after a power-off command, but leaves the power on. */
  readonly liesAboutOff?: boolean;
  /** Switches the next outlet instead of the requested one, and reads the requested one. */
  readonly wrongOutlet?: boolean;
  /** Does not respond. */
  readonly silent?: boolean;
  /** Delay of each response on a real socket. */
  readonly delayMs?: number;
}

/** The outlets of one device. All are on initially. */
export class Outlets {
  faults: DeviceFaults = {};
  readonly #powers: Map<string, "on" | "off">;
  /** The outlets that the device falsely reports as off. */
  readonly #claimed = new Set<string>();
  /** The commands that were accepted and not yet carried out, oldest first. */
  readonly #pending: { readonly name: string; readonly want: "on" | "off"; readonly isDue: () => boolean }[] = [];
  #delay = { ms: 0, nowMs: () => 0 };

  constructor(names: readonly string[]) {
    this.#powers = new Map(names.map((name) => [name, "on"]));
  }

  get names(): readonly string[] {
    return [...this.#powers.keys()];
  }

  /** Makes each later switch take effect after this time. In a fake world, the clock is `world.nowMs`. */
  delaySwitches(ms: number, nowMs: () => number = () => performance.now()): void {
    this.#delay = { ms, nowMs };
  }

  /** The actual power; undefined for an unknown outlet. */
  actualPower(name: string): "on" | "off" | undefined {
    for (let [next] = this.#pending; next?.isDue() === true; [next] = this.#pending) {
      this.#powers.set(next.name, next.want);
      this.#pending.shift();
    }

    return this.#powers.get(name);
  }

  /** The power that the device reports. */
  reportedPower(name: string): "on" | "off" | undefined {
    return this.#claimed.has(name) ? "off" : this.actualPower(name);
  }

  /** Returns whether the device reports success. */
  switch(name: string, want: "on" | "off"): boolean {
    if (this.faults.refuses === true || !this.#powers.has(name)) return false;
    this.#claimed.delete(name);
    if (this.faults.liesAboutOff === true && want === "off") {
      this.#claimed.add(name);
      return true;
    }
    const { names } = this;
    const next = names[(names.indexOf(name) + 1) % names.length] ?? name;
    const { ms, nowMs } = this.#delay;
    const dueMs = nowMs() + ms;
    this.#pending.push({ name: this.faults.wrongOutlet === true ? next : name, want, isDue: () => nowMs() >= dueMs });
    return true;
  }
}
