// What is behind a fake device: the power of each outlet as it truly is, and what the device says of it. Trouble makes a difference between the two.

/** What can be wrong with a device. It may change at any time. */
export interface DeviceFaults {
  /** It says that it cannot switch. */
  readonly refuses?: boolean;
  /** It says "off" of what it was told to switch off, and has switched nothing. */
  readonly liesAboutOff?: boolean;
  /** It switches the outlet behind the one that was meant, and reads the right one. */
  readonly wrongOutlet?: boolean;
  /** It answers nothing any more. */
  readonly silent?: boolean;
  /** Over a real network, each answer comes so much later. */
  readonly delayMs?: number;
}

/** @deprecated Use `DeviceFaults`. */
export type Trouble = DeviceFaults;

/** The outlets of one device; all are on at first. */
export class Outlets {
  faults: DeviceFaults = {};
  readonly #powers: Map<string, "on" | "off">;
  readonly #claimed = new Set<string>();

  constructor(names: readonly string[]) {
    this.#powers = new Map(names.map((name) => [name, "on"]));
  }

  get names(): readonly string[] {
    return [...this.#powers.keys()];
  }

  /** As it truly is; undefined for an outlet that there is not. */
  actualPower(name: string): "on" | "off" | undefined {
    return this.#powers.get(name);
  }

  /** As the device says. */
  reportedPower(name: string): "on" | "off" | undefined {
    return this.#claimed.has(name) ? "off" : this.actualPower(name);
  }

  /** Whether the device says that it has done it. */
  switch(name: string, want: "on" | "off"): boolean {
    if (this.faults.refuses === true || !this.#powers.has(name)) return false;
    this.#claimed.delete(name);
    if (this.faults.liesAboutOff === true && want === "off") {
      this.#claimed.add(name);
      return true;
    }
    const { names } = this;
    const behind = names[(names.indexOf(name) + 1) % names.length] ?? name;
    this.#powers.set(this.faults.wrongOutlet === true ? behind : name, want);
    return true;
  }

  /** @deprecated Use `faults`. */
  get trouble(): DeviceFaults {
    return this.faults;
  }
  set trouble(faults: DeviceFaults) {
    this.faults = faults;
  }

  /** @deprecated Use `actualPower`. */
  truth(name: string): "on" | "off" | undefined {
    return this.actualPower(name);
  }

  /** @deprecated Use `reportedPower`. */
  reads(name: string): "on" | "off" | undefined {
    return this.reportedPower(name);
  }
}
