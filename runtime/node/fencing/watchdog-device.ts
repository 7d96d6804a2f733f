// Hardware watchdog: once armed, it resets the machine unless it is fed. The ioctls follow "The Linux Watchdog driver
// API".
//
// A marker file exists while it is armed. A node that finds a marker of the current boot must not open the device,
// which would prevent the reset. It refuses to start, unless it may take the watchdog over (../restarts.ts).

import {
  closeSync,
  existsSync,
  openSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { getSystemErrorName } from "node:util";
import type { WatchdogDevice } from "../../kernel/watchdog/types.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";
import { controlDevice } from "../../os/native.ts";
import { bootId, processFacts } from "../../os/processes/find.ts";

export interface WatchdogSettings {
  readonly device: string;
  /** Overrides the timeout that Systole chooses. */
  readonly timeoutMs?: number;
}

const GET_SUPPORT = 0x8028_5700;
const SET_TIMEOUT = 0xc004_5706;
const GET_TIMEOUT = 0x8004_5707;
/** The longest minimum that a driver is known to have: that of mei_wdt. */
const MAX_TIMEOUT_SECONDS = 120;
/** Closing the device disarms it only after the letter V was written. */
const MAGIC_CLOSE = 0x0100;
/** struct watchdog_info, in 32-bit words. */
const INFO_LENGTH = 10;
/** In bytes, after the options and the firmware version. */
const IDENTITY_OFFSET = 8;
/**
 * ipmi_watchdog reports no options at all, but stays armed without the letter V (Linux,
 * drivers/char/ipmi/ipmi_watchdog.c).
 */
const IPMI_IDENTITY = "IPMI";
const IPMI_ACTION = "/sys/module/ipmi_watchdog/parameters/action";

const MARKER_FILE = "watchdog-armed";

export interface ArmedWatchdog {
  readonly timeoutMs: number;
  /** Returns the reason for a failure. A BMC may reject one keepalive and accept the next. */
  feed(): string | undefined;
  disarm(): void;
}

export function armWatchdog(
  { device, timeoutMs }: WatchdogSettings,
  wantedMs: number,
  stateDirectory: string,
): ArmedWatchdog | Extract<WatchdogDevice, { readonly problem: string }> {
  const mark = join(stateDirectory, MARKER_FILE);
  const wasArmed = isWatchdogArmed(stateDirectory);
  let descriptor: number | undefined;
  try {
    // A FIFO is a simulated watchdog (see `bootIdentity`), which has no ioctls.
    const isPipe = statSync(device).isFIFO();
    writeFileSync(mark, bootIdentity(isPipe), { mode: 0o600, flush: true });
    descriptor = openSync(device, "r+");
    const gotMs = isPipe ? (timeoutMs ?? wantedMs) : setUp(descriptor, device, timeoutMs ?? wantedMs);
    return armedWatchdog(descriptor, gotMs, mark);
  } catch (error) {
    if (descriptor !== undefined) disarm(descriptor);
    if (descriptor !== undefined || !wasArmed) rmSync(mark, { force: true });
    return { problem: problemOf(device, error) };
  }
}

/** Wraps an open descriptor. `mark` is the path of the marker file. */
export function armedWatchdog(descriptor: number, timeoutMs: number, mark: string): ArmedWatchdog {
  let isOpen = true;
  return {
    timeoutMs,
    feed: () => {
      try {
        if (isOpen) writeSync(descriptor, "\0");
        return undefined;
      } catch (error) {
        return `The watchdog could not be fed (${errorText(error)}). If this lasts ${timeoutMs} ms, it resets the machine.`;
      }
    },
    disarm: () => {
      if (!isOpen) return;
      isOpen = false;
      disarm(descriptor);
      rmSync(mark, { force: true });
    },
  };
}

function disarm(descriptor: number): void {
  writeSync(descriptor, "V");
  closeSync(descriptor);
}

/** Returns the effective timeout, which drivers round. */
function setUp(descriptor: number, device: string, wantedMs: number): number {
  const info = new Int32Array(INFO_LENGTH);
  ioctl(descriptor, GET_SUPPORT, info, device);
  const unfit = unfitDriver(device, info, ipmiAction);
  if (unfit !== undefined) throw new SystoleError("watchdog", unfit);

  const failure = requestTimeout(wantedMs, (value) => controlDevice(descriptor, SET_TIMEOUT, Int32Array.of(value)));
  if (failure !== 0) {
    const text = `The driver of ${device} refuses a timeout of ${wantedMs} ms or more (${getSystemErrorName(-failure)}). Set watchdog.timeoutMs in the node's configuration to one that it accepts, or use another driver.`;
    throw new SystoleError("watchdog", text);
  }

  const seconds = new Int32Array(1);
  ioctl(descriptor, GET_TIMEOUT, seconds, device);
  // ipmi_watchdog starts its timer with the first write, not when it is opened.
  writeSync(descriptor, "\0");
  return (seconds[0] ?? 0) * 1000;
}

/**
 * Sets the shortest timeout of at least `wantedMs` that the driver accepts: iTCO_wdt, wdat_wdt and mei_wdt refuse short
 * timeouts. Like `set`, it returns 0 or an errno.
 */
export function requestTimeout(wantedMs: number, set: (seconds: number) => number): number {
  for (let seconds = Math.ceil(wantedMs / 1000); ; seconds += 1) {
    const failure = set(seconds);
    if (failure !== constants.errno.EINVAL || seconds >= MAX_TIMEOUT_SECONDS) return failure;
  }
}

/**
 * Why the driver that reports this `struct watchdog_info` would not reset the machine after a crash of Systole;
 * undefined if it would.
 */
export function unfitDriver(device: string, info: Int32Array, actionOfIpmi: () => string): string | undefined {
  const identity = Buffer.from(info.buffer, info.byteOffset, info.byteLength).toString("latin1", IDENTITY_OFFSET);
  if (identity.split("\0")[0] === IPMI_IDENTITY) {
    if (actionOfIpmi() !== "none") return undefined;
    return `${device} resets nothing, because ipmi_watchdog was loaded with action=none. Load it with action=reset.`;
  }
  if (((info[0] ?? 0) & MAGIC_CLOSE) !== 0) return undefined;
  return `The driver of ${device} does not report that it stays armed when the program that feeds it exits, so it might not reset this machine after a crash of Systole. Use another driver, such as ipmi_watchdog or softdog.`;
}

/** Without sysfs, assumes the driver's default. */
function ipmiAction(): string {
  return existsSync(IPMI_ACTION) ? readFileSync(IPMI_ACTION, "utf8").trim() : "reset";
}

function ioctl(descriptor: number, request: number, value: Int32Array, device: string): void {
  const failure = controlDevice(descriptor, request, value);
  if (failure === 0) return;
  throw new SystoleError("watchdog", `${device} is not a watchdog device (${getSystemErrorName(-failure)}).`);
}

function problemOf(device: string, error: unknown): string {
  if (error instanceof SystoleError) return error.message;
  switch (systemCode(error)) {
    case "ENOENT":
      return `This machine has no ${device}. Load the driver of its watchdog, or "softdog" if it has none.`;
    case "EBUSY":
      return `Another program uses ${device}. If it is systemd, set RuntimeWatchdogSec=0 in the section [Manager] of /etc/systemd/system.conf.d/zz-systole.conf, and run "systemctl daemon-reexec".`;
    case "EACCES":
    case "EPERM":
      return `Systole may not open ${device}. Run it as root.`;
    default:
      return `${device} cannot be armed: ${errorText(error)}.`;
  }
}

/**
 * An identifier that changes when the machine is reset. A FIFO stands for a watchdog that kills one PID namespace.
 * Linux reuses namespace numbers, so the start time of the namespace's first process is part of it.
 */
function bootIdentity(isPipe: boolean): string {
  return isPipe ? `${readlinkSync("/proc/self/ns/pid")} ${processFacts(1)?.startTicks}\n` : `${bootId()}\n`;
}

/** Whether a node has armed the watchdog since the last reset, and has not disarmed it. */
export function isWatchdogArmed(stateDirectory: string): boolean {
  const marked = tryOrUndefined(() => readFileSync(join(stateDirectory, MARKER_FILE), "utf8"));
  return marked !== undefined && (marked === bootIdentity(true) || marked === bootIdentity(false));
}

/**
 * Refuses the start on a machine that its watchdog is about to reset.
 * @throws SystoleError `watchdog`
 */
export function refuseBeforeReset(stateDirectory: string): void {
  if (!isWatchdogArmed(stateDirectory)) {
    rmSync(join(stateDirectory, MARKER_FILE), { force: true });
    return;
  }
  const text =
    "Systole has exited here without stopping its services, so the watchdog resets this machine within seconds, and Systole does not start before that. If the machine is still up in a minute, its watchdog does not work: reboot it by hand.";
  throw new SystoleError("watchdog", text);
}
