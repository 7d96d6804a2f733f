// The interface through which `agent run` reports to its user. The command line implements it.

import type { PreflightResult } from "../../../sdk/mod.ts";
import type { Report as MonitorReport } from "../../model/records/resource-report.ts";
import type { PathsFinding, PluginEvent, PluginLogLine } from "../../plugin-host/contracts.ts";
import type { CapabilityCall, StandaloneAgent } from "../../plugin-host/sandboxing.ts";
import type { AgentOutcome, DeviceOutcome } from "../../services/calls.ts";
import type { ExitStatus } from "../../services/executor/ocf.ts";

export interface Heading {
  readonly verb: string;
  readonly resource: string;
  readonly agent: string;
  readonly node: string;
  /** The state directory. */
  readonly state: string;
}

export type Outcome = AgentOutcome | DeviceOutcome | Awaited<ReturnType<StandaloneAgent["device"]["list"]>>;

/** Receives each step of an operation as it happens. The methods that end the trace return the exit code. */
export interface Trace {
  begin(heading: Heading): void;
  call(verb: string): void;
  capabilityCall(traced: CapabilityCall): void;
  log(line: PluginLogLine): void;
  event(event: PluginEvent): void;
  monitorReport(report: MonitorReport | undefined): void;
  outcome(outcome: Outcome): void;
  endPreflight(result: PreflightResult): number;
  endPaths(finding: PathsFinding | undefined): number;
  /** `meaning` explains an exit code that is not one of OCF's. */
  end(verb: string, status: ExitStatus, meaning?: string): number;
}

export interface RunIo {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly trace: Trace;
  /** Writes a warning to standard error. */
  warn(text: string): void;
  /** Rejects unless the user confirms that the power of `target` may be cut. */
  confirmPowerOff(target: string): Promise<void>;
  /** Called when the agent waits for a debugger. `address` has the form ws://127.0.0.1:9229/... */
  onDebuggerListening(address: string): void;
}
